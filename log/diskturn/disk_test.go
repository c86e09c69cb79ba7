package diskturn

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAcksStayQuickAndReadersGetWhatIsLeft(t *testing.T) {
	for _, v := range []volume{
		cloudVolume(),
		{name: "slow volume", latency: 4 * time.Millisecond, bandwidth: 60 * megabyte},
		{name: "wide volume", latency: time.Millisecond, bandwidth: 1000 * megabyte},
	} {
		t.Run(v.name, func(t *testing.T) {
			play(t, v, func(t *testing.T, s *scene) {
				s.produce(v.bandwidth * 2 / 5)
				undisturbed, _ := s.measure(1)
				s.work(Consumers, 80)
				p99, rates := s.measure(20)
				if p99 > 4*undisturbed || rates[Consumers] < v.bandwidth*3/10 {
					t.Errorf("p99 rose from %v to %v, and readers got %d bytes/s", undisturbed, p99, rates[Consumers])
				}
			})
		})
	}
}

func TestAnIdleOrFastDiskSlowsNothing(t *testing.T) {
	play(t, cloudVolume(), func(t *testing.T, s *scene) {
		s.write(4096)
		time.Sleep(contendedFor)
		s.work(Consumers, 8)
		if _, rates := s.measure(2); rates[Consumers] < s.bandwidth*95/100 || s.Stats().Waited[Consumers] > 0 {
			t.Errorf("idle disk: %d bytes/s, %+v", rates[Consumers], s.Stats())
		}
	})
	play(t, nvme(), func(t *testing.T, s *scene) {
		s.produce(25 * megabyte)
		s.work(Consumers, 8)
		if _, rates := s.measure(3); rates[Consumers] < s.bandwidth*9/10 {
			t.Errorf("fast disk: %d bytes/s", rates[Consumers])
		}
	})
}

func TestEveryKindAdvancesWhileProducersFillTheDisk(t *testing.T) {
	play(t, cloudVolume(), func(t *testing.T, s *scene) {
		s.write(pieceBytes)
		for range 8 {
			s.repeat(func() { s.write(pieceBytes) })
		}
		s.work(Consumers, 10)
		others := []Work{Replication, Compaction, RemoteStore}
		for _, work := range others {
			s.work(work, 1)
		}
		_, rates := s.measure(31)
		// The order in which the workers start decides whether two of the kinds get an eighth less. If each worker had an
		// equal share, a kind with one of them would get a tenth.
		for _, work := range append(others, Consumers) {
			if rates[work] < megabyte || rates[work] < rates[Consumers]*3/4 {
				t.Errorf("%v got %d bytes/s, and consumers %d", work, rates[work], rates[Consumers])
			}
		}
		if got := s.Stats().Saturation; got == nil || got.Producers < s.bandwidth*8/10 {
			t.Errorf("the saturation is %+v", got)
		}
	})
}

func TestScrubbingLeavesTheDiskToWorkThatEnds(t *testing.T) {
	play(t, volume{latency: 10 * time.Millisecond, bandwidth: 20 * megabyte}, func(t *testing.T, s *scene) {
		s.write(4096)
		s.produce(4 * megabyte)
		s.work(Replication, 1)
		s.work(Scrub, 1)
		time.Sleep(2 * periodLength)
		if _, rates := s.measure(20); rates[Scrub] == 0 || rates[Scrub] > rates[Replication]/5 {
			t.Errorf("scrubbing got %d bytes/s beside %d for replication", rates[Scrub], rates[Replication])
		}
	})
}

func TestOnlyLastingSaturationIsReported(t *testing.T) {
	play(t, cloudVolume(), func(t *testing.T, s *scene) {
		s.produce(50 * megabyte)
		s.repeat(func() {
			s.Do(Scrub, pieceBytes, s.transfer)
			time.Sleep(time.Second / 16)
		})
		if s.measure(31); s.Stats().Saturation != nil {
			t.Error("producers and scrubbing within the bandwidth are reported")
		}
		s.work(Consumers, 8)
		if s.measure(15); s.Stats().Saturation != nil {
			t.Error("a short replay is reported")
		}
		s.measure(15)
		if got := s.Stats(); got.Saturation == nil || got.Saturation.Bulk[Consumers] == 0 || got.Waited[Consumers] == 0 {
			t.Errorf("a long replay gives %+v", got)
		}
		s.stop()
		if s.measure(20); s.Stats().Saturation != nil {
			t.Error("an idle disk is reported")
		}
	})
}

func TestWritesThatWaitForTheCPUDoNotSlowAFastDisk(t *testing.T) {
	play(t, nvme(), func(t *testing.T, s *scene) {
		s.write(4096)
		s.repeat(func() {
			s.Awaited(Frame, 4096, 5*time.Millisecond)
			time.Sleep(5 * time.Millisecond)
		})
		s.work(Consumers, 8)
		if _, rates := s.measure(2); rates[Consumers] < s.bandwidth*9/10 {
			t.Errorf("readers got %d bytes/s", rates[Consumers])
		}
	})
}

func TestWorkGoesOnBesideATurnThatHangs(t *testing.T) {
	play(t, cloudVolume(), func(t *testing.T, s *scene) {
		s.write(4096)
		hung := make(chan struct{})
		defer close(hung)
		s.workers.Go(func() { s.Do(Scrub, 1, func(int64) { <-hung }) })
		synctest.Wait()
		began := time.Now()
		if s.Do(Consumers, 1, func(int64) {}); time.Since(began) != maxWait {
			t.Errorf("waited %v", time.Since(began))
		}
	})
}

func TestABacklogIsCopiedQuicklyToADiskThatIsOnlySlow(t *testing.T) {
	v := volume{latency: 30 * time.Millisecond, spread: evenSpread, bandwidth: 1000 * megabyte}
	play(t, v, func(t *testing.T, s *scene) {
		s.produceEvery(100*time.Millisecond, 1000, 1)
		s.run(jobs()[1])
		if _, rates := s.measure(10); rates[Replication] < 100*megabyte {
			t.Errorf("the follower got %d bytes/s", rates[Replication])
		}
	})
}

func TestProducersThatCatchUpAreNotTakenForASlowDisk(t *testing.T) {
	play(t, cloudVolume(), func(t *testing.T, s *scene) {
		s.write(pieceBytes)
		s.work(Consumers, 8)
		s.measure(1)
		for range 8 {
			s.repeat(func() { s.write(pieceBytes) })
		}
		if _, rates := s.measure(20); rates[Consumers] > s.bandwidth/4 {
			t.Errorf("readers took %d bytes/s from producers that need the whole disk", rates[Consumers])
		}
	})
}

// failingFile loses the write at a position.
type failingFile struct {
	*modelFile
	at int64
}

func (f failingFile) AwaitWriteback(pos, length int64) error {
	f.scene.transfer(length)
	if pos <= f.at && f.at < pos+length {
		return syscall.EIO
	}
	return nil
}

func TestAWriteThatFailsInTheBackgroundFailsTheSync(t *testing.T) {
	play(t, volume{latency: 30 * time.Millisecond, bandwidth: 125 * megabyte}, func(t *testing.T, s *scene) {
		const last = 400 * pieceBytes
		s.write(4096)
		file, piece := s.File(Archive, failingFile{s.file(), last}), make([]byte, pieceBytes)
		for pos := int64(0); pos <= last; pos += pieceBytes {
			if _, err := file.WriteAt(piece, pos); err != nil {
				t.Fatalf("the write at %d has waited for the disk: %v", pos, err)
			}
		}
		if err := file.Sync(); !errors.Is(err, syscall.EIO) {
			t.Errorf("the sync returned %v", err)
		}
	})
}
