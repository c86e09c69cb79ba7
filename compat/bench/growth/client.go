package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// patience is how long a request is repeated, as while a new topic has no leader.
const patience = 30 * time.Second

// send sends a request to the broker that serves it, and fails unless all error codes of the response are 0.
func (t *trial) send(req kmsg.Request) error {
	return t.retry(func() error { return check(t.client.Request(t.ctx, req)) })
}

func (t *trial) retry(attempt func() error) error {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		if err := attempt(); !kerr.IsRetriable(err) || time.Since(began) > patience {
			return err
		}
	}
}

func check(resp kmsg.Response, err error) error {
	if err != nil {
		return err
	}
	if err := firstError(reflect.ValueOf(resp).Elem()); err != nil {
		return fmt.Errorf("%s: %w", kmsg.NameForKey(resp.Key()), err)
	}
	return nil
}

// firstError finds the first field ErrorCode that is not 0, at any depth.
func firstError(v reflect.Value) (err error) {
	switch v.Kind() {
	case reflect.Struct:
		if code := v.FieldByName("ErrorCode"); code.IsValid() {
			err = kerr.ErrorForCode(int16(code.Int()))
		}
		for i := 0; i < v.NumField() && err == nil; i++ {
			err = firstError(v.Field(i))
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && err == nil; i++ {
			err = firstError(v.Index(i))
		}
	}
	return err
}

// produce appends a batch to partition 0 of a topic, and returns its offset.
func (t *trial) produce(topic string, batch []byte) (offset int64, err error) {
	err = t.retry(func() error {
		resp, err := t.client.Broker(int(max(t.leader.Load(), 1))).Request(t.ctx, &kmsg.ProduceRequest{
			Acks: -1, TimeoutMillis: timeoutMillis,
			Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}},
		})
		if err = check(resp, err); err == nil {
			offset = resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset
			return nil
		}
		resp, lookup := t.client.Request(t.ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
		if lookup := check(resp, lookup); lookup != nil {
			return lookup
		}
		t.leader.Store(resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader)
		return err
	})
	return offset, err
}

// call returns the body of a successful HTTP request.
func (t *trial) call(method, addr, path, body string) ([]byte, error) {
	req, err := http.NewRequestWithContext(t.ctx, method, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if t.needsLogin {
		req.SetBasicAuth(admin, admin)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return text, err
}

// heapBytes reads the size of the heap from a profile in the text format.
func heapBytes(profile []byte) (size float64, err error) {
	_, rest, _ := bytes.Cut(profile, []byte("# HeapAlloc = "))
	if _, err := fmt.Fscan(bytes.NewReader(rest), &size); err != nil {
		return 0, fmt.Errorf("the heap profile has no HeapAlloc: %w", err)
	}
	return size, nil
}

// inParallel calls do for all ids at once, and returns one of the errors.
func inParallel(ids []int, do func(id int) error) error {
	errs := make(chan error, len(ids))
	var running sync.WaitGroup
	for _, id := range ids {
		running.Go(func() {
			if err := do(id); err != nil {
				errs <- err
			}
		})
	}
	running.Wait()
	close(errs)
	return <-errs
}

func numbers(first, count int) []int {
	ids := make([]int, count)
	for i := range ids {
		ids[i] = first + i
	}
	return ids
}

func each[T any](ids []int, f func(id int) T) []T {
	all := make([]T, len(ids))
	for i, id := range ids {
		all[i] = f(id)
	}
	return all
}
