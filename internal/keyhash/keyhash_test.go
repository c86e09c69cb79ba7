package keyhash

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKeysGoWhereKafkasClientsPutThem(t *testing.T) {
	client, random := kgo.StickyKeyPartitioner(nil).ForTopic("t"), rand.NewChaCha8([32]byte{})
	for n := range 1000 {
		key := make([]byte, n%40)
		_, _ = random.Read(key) // never fails
		if got, want := Default.Partition(key, n+1), client.Partition(&kgo.Record{Key: key}, n+1); int(got) != want {
			t.Fatalf("key %x goes to partition %d of %d, want %d", key, got, n+1, want)
		}
	}
}

func TestOtherHashes(t *testing.T) {
	// The check values of both algorithms. Their highest bit is set, which each client treats in its own way.
	if got, want := Librdkafka.Partition([]byte("123456789"), 1000), int32(0xcbf43926%1000); got != want {
		t.Errorf("librdkafka: got %d, want %d", got, want)
	}
	if got, want := Sarama.Partition([]byte("a"), 1000), int32((1<<32-0xe40c292c)%1000); got != want {
		t.Errorf("sarama: got %d, want %d", got, want)
	}
}

func TestWhatASampleShows(t *testing.T) {
	for name, c := range map[string]struct {
		writers               []Hash
		keys, partitions      int // as written; the topic has 6 partitions
		chosen, used, fitting Hash
		old, fresh            bool // whether a key of the sample, and another one, get a warning
	}{
		"an empty topic":      {nil, 0, 6, Default, Java, Default, false, false},
		"the same hash":       {[]Hash{Java}, 30, 6, Default, Java, Default, false, false},
		"librdkafka":          {[]Hash{Librdkafka}, 30, 6, Default, Librdkafka, Default, false, false},
		"few keys":            {[]Hash{Sarama}, 3, 6, Default, Java, Sarama, true, false},
		"just enough keys":    {[]Hash{Sarama}, 4, 6, Default, Sarama, Default, false, false},
		"two hashes":          {[]Hash{Java, Sarama}, 30, 6, Default, Java, Sarama, true, true},
		"two, and one chosen": {[]Hash{Java, Sarama}, 30, 6, Sarama, Sarama, Default, false, false},
		"a wrong choice":      {[]Hash{Java}, 30, 6, Sarama, Sarama, Java, true, true},
		"added partitions":    {[]Hash{Librdkafka}, 30, 5, Default, Java, Default, true, true},
	} {
		s := Sample{Partitions: 6}
		for n := range c.keys {
			for _, h := range c.writers {
				key := fmt.Append(nil, "user-", n)
				s.Add(key, h.Partition(key, c.partitions), int64(n), false)
			}
		}
		r, old := s.Route(c.chosen), false
		for n := range c.keys {
			old = old || r.Splits(fmt.Append(nil, "user-", n))
		}
		if r.Hash != c.used || r.Fitting != c.fitting || old != c.old || r.Splits([]byte("new")) != c.fresh ||
			r.Splits(nil) || r.IsForeign([]byte("new")) {
			t.Errorf("%s: got %+v", name, r)
		}
	}
}

func TestStrayRecordsDoNotHideTheHash(t *testing.T) {
	s := Sample{Partitions: 6}
	for n := range 30 {
		key := fmt.Append(nil, "user-", n)
		s.Add(key, Librdkafka.Partition(key, 6), 0, false)
		s.Add(key, Java.Partition(key, 6), 1, true)
	}
	byHand := []byte("by hand")
	s.Add(byHand, (Librdkafka.Partition(byHand, 6)+1)%6, 2, false)
	if r := s.Route(Default); r.Hash != Librdkafka || !r.Splits(byHand) || r.Splits([]byte("new")) {
		t.Errorf("got %+v", r)
	}
}

func TestAHashThatFitsBesideAnotherIsNotFollowed(t *testing.T) {
	key := []byte("k")
	for Librdkafka.Partition(key, 6) != Sarama.Partition(key, 6) || Java.Partition(key, 6) == Sarama.Partition(key, 6) {
		key = append(key, 'x')
	}
	s := Sample{Partitions: 6}
	s.Add(key, Sarama.Partition(key, 6), 0, false)
	if r := s.Route(Default); r.Hash != Java || !r.Splits(key) {
		t.Errorf("got %+v", r)
	}
}

func TestOneRecordDecidesOnlyForItsOwnKey(t *testing.T) {
	for n := range 100 {
		key, s := fmt.Append(nil, "test-", n), Sample{Partitions: 3}
		s.Add(key, Librdkafka.Partition(key, 3), 0, false)
		r := s.RouteByKey(Default)
		if r.Hash != Java || r.Partition(key, 3) != Librdkafka.Partition(key, 3) || r.Splits(key) {
			t.Errorf("%s: got %+v", key, r)
		}
	}
}

func TestTheOldestRecordsCanKeepJavasHash(t *testing.T) {
	for name, c := range map[string]struct {
		oldest     Hash
		partitions int // when the oldest were written
		want       Hash
		warns      bool
	}{
		"one producer":     {Librdkafka, 6, Librdkafka, false},
		"two producers":    {Java, 6, Java, true},
		"added partitions": {Librdkafka, 4, Librdkafka, true},
	} {
		s := Sample{Partitions: 6}
		for n := range 400 {
			key := fmt.Append(nil, "new-", n)
			s.Add(key, Librdkafka.Partition(key, 6), 1, false)
		}
		if !s.NeedsOldest() {
			t.Fatal("the oldest records are not asked for")
		}
		warns := false
		for n := range 30 {
			key := fmt.Append(nil, "old-", n)
			s.AddOldest(key, c.oldest.Partition(key, c.partitions), 0, false)
		}
		r := s.RouteByKey(Default)
		for n := range 30 {
			warns = warns || r.Splits(fmt.Append(nil, "old-", n)) || r.Splits(fmt.Append(nil, "new-", n))
		}
		if r.Hash != c.want || warns != c.warns {
			t.Errorf("%s: got %s, and %t for a warning", name, r.Hash, warns)
		}
	}
}

func TestFewKeysCanShowTheHash(t *testing.T) {
	for name, c := range map[string]struct{ partitions, recent, oldest int }{
		"one busy key":   {3, 1, 90},
		"six busy keys":  {3, 6, 90},
		"two partitions": {2, 12, 0},
		"a small topic":  {6, 8, 0},
	} {
		s := Sample{Partitions: c.partitions}
		for n := range c.recent {
			key := fmt.Append(nil, "u", n+1)
			s.Add(key, Librdkafka.Partition(key, c.partitions), 1000, false)
		}
		if !s.NeedsOldest() {
			t.Errorf("%s: the oldest records are not asked for", name)
		}
		for n := range c.oldest {
			key := fmt.Append(nil, "old-", n)
			s.AddOldest(key, Librdkafka.Partition(key, c.partitions), 0, false)
		}
		if got := s.Hash(); got != Librdkafka {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestOldestKeysThatFitByChanceDecideNothing(t *testing.T) {
	for n := range 200 {
		s, busy := Sample{Partitions: 3}, fmt.Append(nil, "busy-", n)
		s.Add(busy, Java.Partition(busy, 3), 1000, false)
		for i := range 90 {
			key := fmt.Append(nil, "old-", n, "-", i)
			s.AddOldest(key, Java.Partition(key, 2), 0, false)
		}
		if got := s.Route(Default).Hash; got != Java {
			t.Errorf("%s: a topic of Java's that has gained a partition is taken for %s's", busy, got)
		}
	}
}
