package filefaults_test

import (
	"bytes"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/testkit/seedtest"
)

var all = flag.Bool("all", false, "give each kind of file every damage, instead of one that the seed chooses")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEveryKindOfFile(t *testing.T) {
	for _, v := range []variant{{1, false}, {1, true}, {3, false}, {3, true}} {
		t.Run(v.String(), func(t *testing.T) { damageEveryKind(t, v) })
	}
}

func damageEveryKind(t *testing.T, v variant) {
	sample := prepare(t, v)
	sample.StopAll()
	// On the real clock the cases mostly wait for timers, so more run at once than t.Parallel would allow.
	slots := make(chan struct{}, 8)
	if virtualtime.Available {
		slots = make(chan struct{}, 1)
	}
	var cases sync.WaitGroup
	defer cases.Wait()
	kinds := slices.AppendSeq(slices.Collect(maps.Keys(rareKinds(v))), maps.Keys(filesByKind(t, sample.Dirs[victim])))
	slices.Sort(kinds)
	for _, kind := range slices.Compact(kinds) {
		rule, known := rules()[kind]
		if !known {
			t.Errorf("%s is a new kind of file; decide what damage to it may do, and add it to files", kind)
			continue
		}
		damages := []string{"remove", "empty", "shorten", "change", "outdate"}
		if kind == "partition:gregor-missing-offsets" {
			damages = damages[1:] // its removal is how an operator accepts the loss
		}
		// All cases together take minutes, so by default the seed chooses one damage for each kind.
		turn := int(crc32.ChecksumIEEE([]byte(kind))) + int(seedtest.One(t))
		switch {
		case kind == "partition":
			damages = damages[:1]
		case *all:
		case testing.Short() || (v.nodes > 1 || rareKinds(v)[kind] != nil) && v.killed == (turn%2 == 0):
			continue
		default:
			damages = damages[turn/2%len(damages):][:1]
		}
		for _, damage := range damages {
			slots <- struct{}{}
			cases.Go(func() {
				defer func() { <-slots }()
				brokertest.Subtest(t, kind+"/"+damage, func(t testing.TB) { runCase(t, v, kind, damage, rule) })
			})
		}
	}
}

// runCase damages all files of a kind at once, and so each type of topic.
func runCase(t testing.TB, v variant, kind, damage string, rule rule) {
	s := prepare(t, v)
	if add := rareKinds(v)[kind]; add != nil {
		add(s)
		if filesByKind(t, s.Dirs[victim])[kind] == nil {
			t.Fatal("the victim has no such file")
		}
	}
	for _, path := range filesByKind(t, s.Dirs[victim])[kind] {
		random := rand.New(rand.NewPCG(seedtest.One(t), uint64(crc32.ChecksumIEEE([]byte(t.Name()+path)))))
		t.Log(path, s.damage(path, damage, random))
	}
	if v.nodes > 1 {
		s.wantHealed()
	} else {
		s.wantWholeOrNamed(kind, rule)
	}
}

// damage changes one file of the victim, and says how.
func (s *scene) damage(name, damage string, random *rand.Rand) (how string) {
	path := filepath.Join(s.Dirs[victim], name)
	if damage == "remove" {
		brokertest.Must(s.T, os.RemoveAll(path))
		return "is removed"
	}
	content, err := os.ReadFile(path)
	brokertest.Must(s.T, err)
	older := slices.IndexFunc(s.copies[name], func(old []byte) bool { return !bytes.Equal(old, content) })
	switch {
	case damage == "empty":
		content, how = nil, "is emptied"
	case damage == "shorten" && len(content) > 0:
		at := chooseByte(content, random)
		content, how = content[:at], fmt.Sprintf("is cut at byte %d of %d", at, len(content))
	case damage == "change" && len(content) > 0:
		at, bit := chooseByte(content, random), random.IntN(8)
		content[at] ^= 1 << bit
		how = fmt.Sprintf("has bit %d of byte %d of %d changed", bit, at, len(content))
	case damage == "outdate" && older >= 0:
		content, how = s.copies[name][older], "is replaced by an older copy"
	default:
		return "is empty or has never changed"
	}
	brokertest.Must(s.T, os.WriteFile(path, content, 0o644))
	return how
}

// chooseByte returns a position in a file that is not empty. In a small file it depends on little but the seed. In a
// large one it avoids zeros, because most of a preallocated file has no meaning.
func chooseByte(content []byte, random *rand.Rand) int {
	const small = 1024
	if len(content) <= 2*small {
		return random.IntN(small) % len(content)
	}
	used := []int{0}
	for i, b := range content {
		if b != 0 {
			used = append(used, i)
		}
	}
	return used[int(random.Float64()*float64(len(used)))]
}
