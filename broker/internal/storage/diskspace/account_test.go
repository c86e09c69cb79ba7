package diskspace

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/testkit/seedtest"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

const modelBytes = 100 << 20

// laggingFS is a file system that shows the space of removed files only after a lag.
type laggingFS struct {
	vfs.FS
	lag time.Duration

	mu      sync.Mutex
	used    int64
	removed []removal
}

func (f *laggingFS) Usage(string) (vfs.Usage, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.removed) > 0 && !time.Now().Before(f.removed[0].until) {
		f.used -= f.removed[0].bytes
		f.removed = f.removed[1:]
	}
	return vfs.Usage{Total: modelBytes, Free: modelBytes - f.used}, nil
}

func (f *laggingFS) write(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.used += bytes
}

func (f *laggingFS) remove(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removed = append(f.removed, removal{bytes, time.Now().Add(f.lag)})
}

// model runs producers and jobs on one disk, and knows how much of it is live.
type model struct {
	*disk
	t    *testing.T
	fs   *laggingFS
	live int64
	jobs []*modelJob
}

type modelJob struct {
	diskroom.Claim
	use           diskroom.Use
	size, written int64
}

func newModel(t *testing.T, lag time.Duration, deletePercent, live int64) *model {
	settings := &config.Server{Disk: config.Disk{StopPercent: 97, StopFreeBytes: -1, DeletePercent: deletePercent}}
	fsys := &laggingFS{lag: lag, used: live}
	g := New(Config{
		FS: fsys, Dirs: []string{"/d"}, Catalog: replica.NewCatalog(), Logger: slog.New(slog.DiscardHandler),
		Settings: func() *config.Server { return settings },
	})
	g.started.Store(true)
	return &model{disk: g.disks[0], t: t, fs: fsys, live: live}
}

// produce writes like a producer, and then does the part of the guard's round that frees deleted files.
func (m *model) produce(bytes int64) (admitted bool) {
	admitted = m.admit(int(bytes), produceStopped) == nil
	if admitted {
		m.fs.write(bytes)
		m.live += bytes
	}
	if a := m.measure(); a.tight() {
		m.RemoveDeleted()
	}
	return admitted
}

func (m *model) delete(bytes int64) {
	m.live -= bytes
	var entry diskroom.Entry
	entry = m.Hold(bytes, func() {
		entry.Free()
		m.fs.remove(bytes)
	})
}

// step lets a job write up to some bytes, and reports whether it has ended.
func (m *model) step(j *modelJob, bytes int64) (ended bool) {
	bytes = min(bytes, j.size-j.written)
	if err := j.Take(m.t.Context(), bytes); err != nil {
		j.Free()
		m.fs.remove(j.written)
		return true
	}
	m.fs.write(bytes)
	if j.written += bytes; j.written < j.size {
		return false
	}
	m.live += j.size
	if j.use == diskroom.Replacement {
		m.delete(j.size)
	}
	j.Keep()
	return true
}

func (m *model) startJob(random *rand.Rand) {
	j := &modelJob{use: diskroom.Use(random.IntN(2)), size: 1 + random.Int64N(m.live/2+1)}
	j.Claim = m.Open(j.use, j.size)
	if random.IntN(2) == 0 && j.Reserve(m.t.Context(), j.size) != nil {
		j.Keep()
		return
	}
	m.jobs = append(m.jobs, j)
}

func TestOnlyLiveDataReachesAWatermark(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 200, 20) {
		synctest.Test(t, func(t *testing.T) {
			random := seedtest.New(seed)
			lag := []time.Duration{0, 5 * time.Second, 30 * time.Second}[random.IntN(3)]
			m := newModel(t, lag, []int64{0, 60, 85}[random.IntN(3)], random.Int64N(modelBytes/2))
			marks := m.measure().marks
			limit := modelBytes - max(marks.stop, marks.delete)
			for range 500 {
				bytes := 1 + random.Int64N(marks.step/2)
				switch n := random.IntN(20); {
				case n == 0 && len(m.jobs) < 3:
					m.startJob(random)
				case n == 1:
					m.delete(random.Int64N(m.live/20 + 1))
				case n < 10 && m.live+bytes < limit-marks.step && !m.produce(bytes):
					t.Fatalf("seed %d: a producer was stopped with %d live bytes: %+v", seed, m.live, m.measure())
				}
				m.jobs = slices.DeleteFunc(m.jobs, func(j *modelJob) bool { return m.step(j, random.Int64N(modelBytes/50)) })
				if a := m.measure(); a.usage.Free+a.passing() < a.marks.delete || a.usage.Free < marks.stop/2 {
					t.Fatalf("seed %d: the disk is too full for %d live bytes: %+v", seed, m.live, a)
				}
				time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
			}
			for _, j := range m.jobs {
				j.Keep()
			}
			m.RemoveDeleted()
			time.Sleep(settleTime)
			if a := m.measure(); a.passing() != 0 || a.reserved != 0 || a.adding != 0 {
				t.Errorf("seed %d: the account of an idle disk is %+v", seed, a)
			}
		})
	}
}

func TestAJobGivesWayToProducers(t *testing.T) {
	m := newModel(t, 0, 0, modelBytes/2)
	j := &modelJob{Claim: m.Open(diskroom.Replacement, 0), size: modelBytes * 4 / 10}
	if err := j.Reserve(t.Context(), j.size); err != nil {
		t.Fatal(err)
	}
	for ended := false; !ended; ended = m.step(j, 100<<10) {
		if !m.produce(100 << 10) {
			t.Fatalf("a producer was stopped: %+v", m.measure())
		}
	}
	if j.written == j.size {
		t.Error("the job has kept its reservation")
	}
}

func TestProducersStopIfPassingUseStays(t *testing.T) {
	m := newModel(t, 0, 0, modelBytes/2)
	m.Hold(modelBytes/2, nil)
	for m.produce(100 << 10) {
	}
	if a := m.measure(); a.usage.Free < a.marks.stop/2-a.marks.step || a.usage.Free > a.marks.stop/2 {
		t.Errorf("producers were stopped with %d bytes free, want half of %d", a.usage.Free, a.marks.stop)
	}
}

func TestAJobWaitsForTheSpaceOfRemovedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, 30*time.Second, 0, modelBytes*9/10)
		m.delete(modelBytes / 2)
		if err := m.Open(diskroom.Replacement, 0).Reserve(t.Context(), modelBytes/2); err != nil {
			t.Error(err)
		}
		err := m.Open(diskroom.Replacement, 0).Reserve(t.Context(), modelBytes/2)
		if !diskroom.Lacks(err) {
			t.Errorf("the same room was given twice: %v", err)
		}
	})
}

func TestAJobThatRepaysKeepsItsRoom(t *testing.T) {
	const free, size = modelBytes * 55 / 1000, modelBytes * 4 / 100
	m := newModel(t, 0, 0, modelBytes-free)
	reserve := func(bytes, repaid int64) (diskroom.Claim, error) {
		c := m.Open(diskroom.Replacement, bytes)
		c.Repays(repaid)
		return c, c.Reserve(t.Context(), bytes)
	}
	if _, err := reserve(size, 1000); !diskroom.Lacks(err) {
		t.Errorf("a job has borrowed more than it repays: %v", err)
	}
	if _, err := reserve(free-m.measure().marks.step, modelBytes/2); !diskroom.Lacks(err) {
		t.Errorf("a job has borrowed the margin: %v", err)
	}
	c, err := reserve(size, 4*size)
	if err != nil {
		t.Fatal(err)
	}
	for m.produce(10 << 10) {
	}
	if j := (&modelJob{Claim: c, size: size}); !m.step(j, size) || j.written < size {
		t.Errorf("producers have taken the room of the job: %+v", m.measure())
	}
}

func TestALoanLeavesProducersTheRoomThatItDoesNotNeed(t *testing.T) {
	const free, size = modelBytes / 2, modelBytes * 42 / 100
	m := newModel(t, 0, 0, modelBytes-free)
	m.guard.Settings().Disk.StopPercent = 80
	c := m.Open(diskroom.Replacement, size)
	c.Repays(size / 2)
	if err := c.Reserve(t.Context(), size); err != nil {
		t.Fatal(err)
	}
	job := &modelJob{Claim: c, size: size}
	m.step(job, size/2)
	before := m.live
	for m.produce(10 << 10) {
	}
	if written, want := m.live-before, free-size-3*m.measure().marks.margin(); written < want {
		t.Errorf("producers are stopped after %d bytes, although %d fit beside the copy", written, want)
	}
	if !m.step(job, size) || job.written < size {
		t.Errorf("producers have taken the room of the job: %+v", m.measure())
	}
}

func TestAStopForALoanAdvisesToWait(t *testing.T) {
	const free, size = modelBytes / 2, modelBytes * 493 / 1000
	m := newModel(t, 0, 0, modelBytes-free)
	c := m.Open(diskroom.Replacement, size)
	c.Repays(size)
	if err := c.Reserve(t.Context(), size); err != nil {
		t.Fatal(err)
	}
	job := &modelJob{Claim: c, size: size}
	for range 2 { // before the copy is written, and halfway
		m.measure()
		stop := m.admit(1, produceStopped)
		if stop == nil {
			t.Fatal("producers may take the room of the job")
		}
		text := stop.Err().Error()
		if stop.Free >= stop.ResumeFree || !strings.Contains(text, "wait until") || strings.Contains(text, "delete it") {
			t.Errorf("a disk that is half empty says: %s", text)
		}
		if other := stop.Use(everyTopic).Other; other != m.live {
			t.Errorf("other files have %d bytes, want %d", other, m.live)
		}
		m.step(job, size/2)
	}
	if lent := m.measure().lent; lent != 0 {
		t.Errorf("%d bytes are still lent after the job", lent)
	}
}

func TestDeletedFilesGoBeforeAJobBorrows(t *testing.T) {
	const free, size = modelBytes / 2, modelBytes * 493 / 1000
	for _, lag := range []time.Duration{0, 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, lag, 0, modelBytes-free)
			m.delete(modelBytes / 4)
			c := m.Open(diskroom.Replacement, size)
			c.Repays(size)
			if err := c.Reserve(t.Context(), size); err != nil {
				t.Fatal(err)
			}
			m.measure()
			if stop := m.admit(1, produceStopped); stop != nil {
				t.Errorf("with a lag of %v, producers are stopped beside deleted files: %v", lag, stop.Err())
			}
		})
	}
}
