package filefaults_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/problem"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// startAsAdvised starts a single broker, and does what it says about a file that it cannot do without.
func (s *scene) startAsAdvised(kind string, rule rule) error {
	err := s.startVictim()
	if rule != refusesStart {
		return err
	}
	says := func(text string) bool { return err != nil && strings.Contains(err.Error(), text) }
	outdated := err == nil && slices.ContainsFunc(problems(s.Brokers[victim]), func(p problem.Problem) bool {
		return p.Kind == problem.UnservedLogs
	})
	if outdated {
		s.Brokers[victim].Stop()
	}
	if file := filepath.Join(s.Dirs[victim], kind); outdated || says(file) {
		brokertest.Must(s.T, os.Remove(file))
		err = s.startVictim()
	}
	if says("whose topics and settings to keep") {
		brokertest.Repair(s.T, s.Dirs[victim], "unusable_metadata", "use-gregor")
		err = s.startVictim()
	}
	if says("delete the object " + owner.Key) {
		url := s.settings[slices.Index(s.settings, "gregor.remote.url")+1]
		brokertest.Must(s.T, os.Remove(filepath.Join(strings.TrimPrefix(url, "file://"), owner.Key)))
		err = s.startVictim()
	}
	return err
}

// deleteUnreadable gives up the segments whose batches cannot be told apart, because a header is damaged. Until then
// their readers get errors, or the partition is offline.
func (s *scene) deleteUnreadable() {
	for files := s.unreadable(); files != nil; files = s.unreadable() {
		s.Brokers[victim].Stop()
		for _, file := range files {
			brokertest.Must(s.T, os.Remove(file))
		}
		brokertest.Must(s.T, s.startVictim())
	}
}

// unreadable returns the first segment of each partition that an error calls damaged.
func (s *scene) unreadable() (files []string) {
	for _, p := range brokertest.Part[*logdir.Set](s.Brokers[victim]).Partitions() {
		err := p.Err()
		if l := p.Log(); err == nil {
			err = l.CheckOffsets(l.StartOffset(), l.EndOffset())
		}
		if damage, ok := errors.AsType[*log.CorruptError](err); ok {
			s.T.Log("giving up a segment:", damage)
			files = append(files, damage.File)
		}
	}
	return files
}

// cutDamagedState follows the advice for damaged segments of internal topics.
func (s *scene) cutDamagedState() {
	s.scrub()
	advice := regexp.MustCompile(`shorten (\S+) to (\d+) bytes|found in (\S+) at .*the damage with gregor repair`)
	var cuts [][]string
	for _, p := range problems(s.Brokers[victim]) {
		cuts = append(cuts, advice.FindAllStringSubmatch(p.String(), -1)...)
	}
	if cuts == nil {
		return
	}
	s.Brokers[victim].Stop()
	for _, m := range cuts {
		if m[3] != "" {
			salvage, err := logdir.PlanSalvage(vfs.OS(), filepath.Dir(m[3]))
			if salvage != nil { // several findings may name one partition
				err = salvage.Apply()
			}
			brokertest.Must(s.T, err)
			continue
		}
		size, err := strconv.ParseInt(m[2], 10, 64)
		brokertest.Must(s.T, err, os.Truncate(m[1], size))
	}
	brokertest.Must(s.T, s.startVictim())
}

// acceptLostState follows the advice for internal topics that lack offsets, and returns those problems.
func (s *scene) acceptLostState() (accepted []problem.Problem) {
	advice := regexp.MustCompile(`partition (\S+) on broker .*the topic holds .* gregor repair missing_offsets`)
	for _, p := range problems(s.Brokers[victim]) {
		if m := advice.FindStringSubmatch(p.String()); m != nil {
			brokertest.Must(s.T, os.Remove(filepath.Join(s.Dirs[victim], m[1], log.LossFile)))
			accepted = append(accepted, p)
		}
	}
	if accepted != nil {
		s.Brokers[victim].Stop()
		brokertest.Must(s.T, s.startVictim())
	}
	return accepted
}
