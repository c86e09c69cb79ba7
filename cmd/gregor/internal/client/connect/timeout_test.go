package connect

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestThrottledTimeDoesNotCountTowardsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &Options{Timeout: 10 * time.Second}
		throttle := func(d time.Duration) { o.throttles.OnBrokerThrottle(kgo.BrokerMetadata{}, d, true) }
		throttle(time.Minute)
		time.Sleep(55 * time.Second)

		began := time.Now()
		ctx, cancel := o.WithTimeout(t.Context())
		defer cancel()
		derived, stop := context.WithCancel(ctx)
		defer stop()
		time.Sleep(7 * time.Second)
		throttle(30 * time.Second)
		throttle(20 * time.Second) // on another connection
		if !o.IsThrottled() {
			t.Error("the command is not throttled")
		}
		<-derived.Done()
		if got, want := time.Since(began), (5+30+10)*time.Second; got != want || derived.Err() != context.DeadlineExceeded {
			t.Errorf("it has ended after %v with %v, want a timeout after %v", got, derived.Err(), want)
		}
	})
}

func TestTimeoutHoldsForTheLibraryToo(t *testing.T) {
	o := &Options{Servers: []string{"127.0.0.1:1"}, Timeout: time.Minute}
	opts, err := o.clientOptions()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, option := range []any{kgo.RequestTimeoutOverhead, kgo.RetryTimeout} {
		if got := client.OptValue(option); got != o.Timeout {
			t.Errorf("the library gives up after %v", got)
		}
	}
}
