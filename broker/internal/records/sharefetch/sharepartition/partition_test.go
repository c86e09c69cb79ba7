package sharepartition

import (
	"errors"
	"testing"
	"time"
)

func TestAcquire(t *testing.T) {
	runScripts(t, map[string]string{
		"whole batches": `
			log 0-4 5-9 10-14
			fetch a 6  => 0-9#1
			fetch b 1  => 10-14#1
			fetch c 10`,
		"record limit": `
			log 0-4 5-9 10-14
			set recordlimit 1
			set batchsize 2
			fetch a 7  => 0-6#1
			fetch b 2  => 7-8#1
			ack b 9:accept => INVALID_RECORD_STATE
			fetch c 3  => 9#1 10-11#1`,
		"batch size ends a range at the end of a batch": `
			log 0-2 3-5 6-8 9-11 12
			set batchsize 4
			fetch a 100 => 0-5#1 6-11#1 12#1`,
		"no records wanted": `
			log 0-4
			fetch a 0`,
		"the window is soft by one batch": `
			log 0-3 4-7 8-11 12-15
			set locks 6
			fetch a 100 => 0-7#1
			fetch b 100 => full
			ack a 1-7:accept => w1(0+7 1-7:acked:1)
			ok 1 => done
			fetch b 100 => full
			ack a 0:release => w2(0+7 0:available:1)
			ok 2 => done
			fetch b 100 => 0#2`,
		"records leave the window while their write is in flight, up to a limit": `
			log 0-1 2-3 4-5 6-7 8-9
			set locks 2
			fetch a 9 => 0-1#1
			ack a 0-1:accept => w1(2+0)
			fetch b 9 => 2-3#1
			ack b 2-3:accept => w2(4+0)
			fetch c 9 => 4-5#1
			ack c 4-5:accept => w3(6+0)
			fetch d 9 => 6-7#1
			ack d 6-7:accept => w4(8+0)
			fetch e 9 => full
			ok 1 => done
			fetch e 9 => 8-9#1`,
		"a huge batch is cut so that its state can be stored": `
			log 0-99999
			fetch a 1 => 0-32767#1
			ack a 0-32767:accept => w1(32768+0)
			ok 1 => done
			fetch a 1 => 32768-65535#1`,
		"released records come before new ones": `
			log 0-4 5-9 10-14
			fetch a 10 => 0-9#1
			ack a 1:release 3:release 7-8:release => w1(0+0 1:available:1 3:available:1 7-8:available:1)
			fetch b 1 0 => 10-14#1
			ok 1 => done
			fetch b 1 => 1#2 3#2
			log 0-4 5-9 10-14 15-19
			fetch c 3 => 7-8#2 15-19#1`,
		"a stale read": `
			log 0-4 5-9
			fetch a 5 => 0-4#1
			ack a 0-4:accept => w1(5+0)
			ok 1 => done
			fetch b 5 0 => 5-9#1
			fetch c 5 0`,
		"deliveries shrink near the limit": `
			log 0-15 16-19
			load 0 0-15:available:2
			fetch a 16 => 0-15#3
			leave a => w1(0+0 0-15:available:3)
			ok 1 => done
			fetch a 500 => 0-7#4
			fetch b 500 => 8-15#4
			leave a => w2(0+0 0-7:available:4)
			ok 2 => done
			fetch a 500 => 0#5
			fetch a 500 => 1#5
			leave a => w3(2+0)`,
		"a suspect record does not travel with others": `
			log 0-9
			load 0 0-1:available:1 2:available:4 3-4:available:1
			fetch a 10 => 0-1#2
			fetch a 10 => 2#5
			fetch a 10 => 3-4#2 5-9#1`,
		"a limit of two has a last delivery of one record too": `
			log 0-9
			set limit 2
			load 0 0-9:available:1
			fetch a 10 => 0#2`,
	})
}

func TestSkippedOffsets(t *testing.T) {
	runScripts(t, map[string]string{
		"aborted records": `
			log 0-1s 2-3 4-5s 6c 7-8
			fetch a 10 => 2-3#1 6-8#1 w1(2+2 4-5:archived:0)
			ack a 2-3:accept 6-8:0,1,1 => w2(9+0)`,
		"aborted records do not fill the window": `
			log 0-999s 1000-1999s 2000-2001
			fetch a 10 => 2000-2001#1 w1(2000+0)`,
		"a marker is delivered once": `
			log 0-1 2c 3
			fetch a 10 => 0-3#1
			leave a => w1(0+0 0-3:available:1)
			ok 1 => done
			fetch a 10 => 0-1#2 3#2 w2(0+1 2:archived:1)`,
		"holes between new batches": `
			log 5000-5001 5005 9000
			fetch a 10 => 5000-5001#1 5005#1 w1(5000+3997 5002-5004:archived:0 5006-8999:archived:0)
			fetch a 10 => full`,
		"an unfinished record does not hold up those after a wide gap": `
			log 0 1-1000000s 1000001
			fetch a 10 => 0#1 w1(0+1000000 1-1000000:archived:0)
			fetch b 10 => 1000001#1`,
		"nor does it with a back-off": `
			set backoff 10
			log 0 1-1000000s 1000001
			fetch a 10 => 0#1 w1(0+1000000 1-1000000:archived:0)
			fetch b 10 => 1000001#1`,
		"released records are compacted away": `
			log 0-2 3-5 6-8 9-11
			fetch a 12 => 0-11#1
			ack a 0-1:release 3-11:release => w1(0+0 0-1:available:1 3-11:available:1)
			ok 1 => done
			log 3-5 9-11
			fetch b 12 => 3-5#2 9-11#2 w2(2+3 6-8:archived:1)
			ack a 2:accept => w3(3+3)`,
		"a failed write of them is repeated": `
			log 0 1-2s
			fetch a 10 => 0#1 w1(0+2 1-2:archived:0)
			fail 1
			deadline => 250ms
			tick 1 => w2(0+2 1-2:archived:0)
			ok 2
			deadline => 30s`,
		"the log start passes locked and available records": `
			log 0-4 5-9
			fetch a 10 => 0-9#1
			logstart 0
			logstart 7 => w1(7+0)
			ack a 0-9:accept => w2(10+0)
			logstart 20 => w3(20+0)
			ok 2 => done
			start => 20`,
	})
}

func TestAcknowledge(t *testing.T) {
	const held = "log 0-4 5-9\n fetch a 5 => 0-4#1\n fetch b 5 => 5-9#1\n"
	runScripts(t, map[string]string{
		"a type for each offset": held + `ack a 0-4:1,1,2,3,0 => w1(2+2 2:available:1 3-4:archived:1)
			start => 0
			ok 1 => done
			start => 2
			fetch b 5 => 2#2`,
		"malformed": held + `ack a 3-2:accept => INVALID_REQUEST
			ack a 0-2:accept 2-3:accept => INVALID_REQUEST
			ack a 3:accept 1:accept => INVALID_REQUEST
			ack a 0-2: => INVALID_REQUEST
			ack a 0-2:1,1 => INVALID_REQUEST
			ack a 0-2:5 => INVALID_REQUEST
			ack a 0-2:-1 => INVALID_REQUEST
			ack b 5-9223372036854775807:accept => INVALID_REQUEST`,
		"all or nothing": held + `ack a 0-2:accept 4-5:accept => INVALID_RECORD_STATE
			ack b 5-9:accept 10:accept => INVALID_REQUEST
			ack a 0-4:accept => w1(5+0)`,
		"twice": held + `ack b 5-9:accept => w1(0+5 5-9:acked:1)
			ack b 5:accept => INVALID_RECORD_STATE
			ok 1 => done
			ack b 5:accept => INVALID_RECORD_STATE
			ack a 0-4:accept => w2(10+0)
			ok 2 => done
			ack b 5:reject => done
			ack b 10:accept => INVALID_RECORD_STATE
			idle => true`,
		"a failed write leaves the records with the member": held + `ack a 0-4:accept => w1(5+0)
			fail 1 => COORDINATOR_NOT_AVAILABLE
			start => 0
			fetch b 5
			ack a 0-4:release => w2(0+0 0-4:available:1)`,
		"a later write finishes the records of a failed one": held + `ack a 0-4:accept => w1(5+0)
			ack b 5-9:accept => w2(10+0)
			fail 1 => COORDINATOR_NOT_AVAILABLE
			ok 2 => done
			start => 10`,
		"renew": held + `tick 20
			ack a 0-1:renew => done
			ack a 2-3:4,1 => w1(0+1 3:acked:1)
			tick 30 => w2(0+1 4-9:available:1)
			deadline => 50s
			set renew 0
			ack a 0:renew => INVALID_RECORD_STATE`,
		"release at the limit": `
			log 0-1
			set limit 2
			load 0 0-1:available:1
			fetch a 5 => 0#2
			fetch a 5 => 1#2
			ack a 1:release => w1(0+1 1:archived:2)`,
	})
}

func TestNegativeOffsets(t *testing.T) {
	if err := CheckAcknowledgements([]Acknowledgement{{-2, -1, []int8{Accept}}}, false); err == nil {
		t.Error("negative offsets are accepted")
	}
}

func TestRenewalNeedsItsFlag(t *testing.T) {
	acks := []Acknowledgement{{0, 1, []int8{Accept, Renew}}}
	if CheckAcknowledgements(acks, true) != nil || CheckAcknowledgements(acks, false) == nil {
		t.Error("a renewal must be allowed exactly with IsRenewAck")
	}
}

func TestLocks(t *testing.T) {
	const held = "log 0-4\n deadline => none\n fetch a 5 => 0-4#1\n"
	runScripts(t, map[string]string{
		"timeout": held + `deadline => 30s
			tick 29
			tick 30 => w1(0+0 0-4:available:1)
			ack a 0:accept => INVALID_RECORD_STATE
			fetch b 5
			ok 1
			fetch b 5 => 0-4#2
			ack a 0:accept => INVALID_RECORD_STATE`,
		"a failed release is repeated": held + `leave b => done
			leave a => w1(0+0 0-4:available:1)
			fail 1 => COORDINATOR_NOT_AVAILABLE
			idle => false
			deadline => 250ms
			tick 1 => w2(0+0 0-4:available:1)
			ok 2
			idle => true`,
		"the session ends during a write that fails": held + `ack a 0-4:accept => w1(5+0)
			leave a => done
			fail 1 => COORDINATOR_NOT_AVAILABLE
			tick 1 => w2(0+0 0-4:available:1)`,
		"the limit is lowered": `
			log 0-4
			load 0 0-1:available:3
			set limit 3
			deadline => 0s
			fetch a 5 => 2-4#1
			tick 0 => w1(2+0)`,
	})
}

func TestDeadLetters(t *testing.T) {
	const held = "set deadletters 1\n set limit 2\n log 0-4\n fetch a 5 => 0-4#1\n"
	runScripts(t, map[string]string{
		"rejected": held + `ack a 0-4:3,3,0,1,3 => w1(0+2 0-1:archiving:1 2:archived:1 3:acked:1 4:archiving:1)
			ok 1 => done rejected(0-1#1) rejected(4#1)
			lettered 4 => w2(0+3 4:archived:1)
			lettered 0 => w3(1+3)
			lettered 1-4 => w4(5+0)
			lettered 1`,
		"exhausted": held + `tick 30 => w1(0+0 0-4:available:1)
			ok 1
			fetch a 5 => 0#2
			fetch a 5 => 1#2
			fetch a 5 => 2#2
			fetch a 5 => 3#2
			fetch a 5 => 4#2
			ack a 0-1:3,2 => w2(0+0 0-1:archiving:2)
			tick 60 => w3(0+0 2-4:archiving:2)
			ok 2 => done rejected(0#2) exhausted(1#2)
			ok 3 => exhausted(2-4#2)`,
		"none after a failed write": held + `ack a 0-4:reject => w1(0+0 0-4:archiving:1)
			fail 1 => COORDINATOR_NOT_AVAILABLE`,
		"the log start does not discard them": held + `ack a 1:reject => w1(0+0 1:archiving:1)
			logstart 4 => w2(1+2)
			ok 1 => done rejected(1#1)
			ack a 2-3:accept => done
			lettered 1 => w3(4+0)`,
		"resumed after a load": `
			load 3 3-4:archiving:1 6:archiving:5 => rejected(3-4#1) exhausted(6#5)
			idle => false
			log 0-9
			fetch a 10 => 5#1 7-9#1`,
	})
}

// These are mistakes that Apache Kafka has made.
func TestKafkaBugs(t *testing.T) {
	const held = "log 0-9\n fetch a 10 => 0-9#1\n"
	runScripts(t, map[string]string{
		"KAFKA-19476 a rollback revives deleted records": held + `ack a 0-9:release => w1(0+0 0-9:available:1)
			logstart 5 => w2(5+0)
			fail 1 => COORDINATOR_NOT_AVAILABLE
			tick 30 => w3(5+0 5-9:available:1)`,
		"KAFKA-19476 a lock that expires during a failed write stays": held + `ack a 0-9:accept => w1(10+0)
			tick 40
			fail 1 => COORDINATOR_NOT_AVAILABLE
			tick 41 => w2(0+0 0-9:available:1)`,
		"KAFKA-19476 a late timer releases accepted records": held + `ack a 5-9:accept => w1(0+5 5-9:acked:1)
			ok 1 => done
			tick 30 => w2(0+5 0-4:available:1)`,
		"KAFKA-19859 the start offset moves back after the log start": held + `ack a 0-2:accept => w1(3+0)
			logstart 7 => w2(7+0)
			ok 1 => done
			start => 7
			ack a 3-4:accept => done
			start => 7`,
		"KAFKA-19953 a release stops at another member's record": `
			log 0-9
			set recordlimit 1
			fetch a 2 => 0-1#1
			fetch b 2 => 2-3#1
			fetch a 2 => 4-5#1
			leave a => w1(0+0 0-1:available:1 4-5:available:1)`,
		"KAFKA-19954 a start offset inside a batch gives overlapping state": `
			log 0-99
			load 5 10-19:acked:1 30-39:available:1
			fetch a 500 => 5-9#1 20-29#1 30-39#2 40-99#1
			fetch b 500 0`,
		"KAFKA-18494 gaps in the stored state are skipped": `
			log 0-9 10-19 20-29 30-39
			load 0 10-19:acked:1 30-39:archived:1
			fetch a 10 => 0-9#1
			ack a 0-9:accept => w1(20+10)
			fetch a 10 => 20-29#1`,
		"a load finishes what is final and forgets locks": `
			log 0-9
			load 2 0-3:acked:1 3-4:archived:1 5:acquired:1
			start => 5
			fetch a 10 => 5#2 6-9#1`,
	})
}

func TestExpiredCountsEachLockOnce(t *testing.T) {
	p, _ := Load(testConfig(), 0, nil)
	p.Acquire(0, Fetch{Member: "a", MaxRecords: 5, Batches: []Batch{{First: 0, Last: 4}}}, nil)
	first := p.Tick(time.Minute)
	p.Written(time.Minute, first.Write.Seq, errors.New("no coordinator"))
	if again := p.Tick(time.Hour); first.Expired != 5 || again.Expired != 0 || again.Write == nil {
		t.Errorf("got %+v and then %+v, want 5 expired records and then only the write", first, again)
	}
}
