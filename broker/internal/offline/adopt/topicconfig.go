package adopt

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/admin/consequence"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta/kraft"
	"gregor/log"
)

// configure gives each topic its own settings.
func (in *inspection) configure() {
	valid := in.checkFile()
	guessed := 0
	absent := maps.Clone(in.Configs.Topics)
	for i := range in.plan.Topics {
		t := &in.plan.Topics[i]
		delete(absent, t.Name)
		in.mergeConfig(t)
		if valid {
			in.checkConfig(t)
		}
		if t.Source == FromCaution {
			guessed++
		}
	}
	in.noteConsequences()
	if guessed > 0 && in.metadataLost {
		in.plan.Notes = append(in.plan.Notes, fmt.Sprintf("the configurations of %d topics were in gregor's metadata: "+
			"they keep all records (retention.ms=-1, no compaction) until you configure them again", guessed))
	} else if guessed > 0 {
		in.plan.Notes = append(in.plan.Notes, fmt.Sprintf("the configurations of %d topics are in ZooKeeper: unless import is given a file with --configs, they keep their records for ever (retention.ms=-1), and are compacted if Kafka had compacted them", guessed))
	}
	for _, name := range slices.Sorted(maps.Keys(absent)) {
		if line, typed := in.Configs.typed[name]; typed && in.found[name] == nil {
			in.plan.block(fmt.Sprintf("topic configurations, line %d: topic %s is not in these directories; "+
				"correct the name, remove the line, or name all log.dirs of the broker", line, name))
			continue
		}
		in.plan.Notes = append(in.plan.Notes, fmt.Sprintf("the file with configurations names topic %s, which is not here", name))
	}
}

// noteConsequences adds one note for each dangerous setting, however many topics bring it.
func (in *inspection) noteConsequences() {
	topics := map[string][]string{}
	for _, t := range in.plan.Topics {
		for _, c := range consequence.OfValues(consequence.Topic, t.Config) {
			topics[c.Text] = append(topics[c.Text], t.Name)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(topics)) {
		where := "topic " + topics[text][0]
		if others := len(topics[text]) - 1; others > 0 {
			where += fmt.Sprintf(" and %d more", others)
		}
		in.plan.Notes = append(in.plan.Notes, where+": "+text)
	}
}

// maxFileErrors keeps the report short when every topic has the same unknown key.
const maxFileErrors = 20

// checkFile blocks the import for unknown keys and invalid values in the file. It reports whether there were none.
func (in *inspection) checkFile() bool {
	found := 0
	for _, s := range in.Configs.settings {
		if in.CheckConfig == nil || found == maxFileErrors {
			break
		}
		if err := in.CheckConfig(map[string]string{s.key: s.value}); err != nil && !enablesTiering(s.key, s.value) {
			found++
			in.plan.block(fmt.Sprintf("topic configurations, line %d: topic %s: %.400v; correct or remove the setting", s.line, s.topic, err))
		}
	}
	return found == 0
}

// mergeConfig combines the file with what is known without it. The file changes only the keys that it names, and its
// topic * never replaces a setting from the KRaft metadata or applies to an internal topic.
func (in *inspection) mergeConfig(t *Topic) {
	t.Config, t.Source = map[string]string{}, FromFile
	given, known := in.Configs.of(t.Name)
	if internal(t.Name) == nil {
		maps.Copy(t.Config, given)
	}
	switch {
	case in.image != nil:
		maps.Copy(t.Config, in.image.Configs[kraft.Resource{Type: kraft.TopicResource, Name: t.Name}])
		t.Source = FromMetadata
	case internal(t.Name) != nil:
		t.Config, t.Source = internal(t.Name), FromDefaults
	case !known:
		t.Config, t.Source = map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}, FromCaution
		if in.tieredByGregor(t.Name) { // its oldest records are served only with this key
			t.Config[config.TieringKey] = "true"
			t.Config["cleanup.policy"] = "delete"
		} else if in.metadataLost { // the policy may have changed since the topic was last compacted
			t.Config["cleanup.policy"] = "delete"
		} else if in.wasCleaned(t.Name) {
			t.Config["cleanup.policy"] = "compact"
		}
	}
	if own, named := in.Configs.Topics[t.Name]; named {
		maps.Copy(t.Config, own)
		t.Source = FromFile
	}
}

// internal returns the keys of an internal topic, or nil for any other.
func internal(name string) map[string]string {
	t := systemtopic.Named(name)
	if t == nil || !t.Internal {
		return nil
	}
	keys := t.Keys()
	if name == systemtopic.Transactions {
		keys["min.insync.replicas"] = "1" // Kafka always stores this key, and an import has one replica
	}
	return keys
}

// wasCleaned reports if Kafka compacted a partition of the topic: only those are in its checkpoint.
func (in *inspection) wasCleaned(topic string) bool {
	for _, s := range in.surveys {
		for tp := range s.Cleaned {
			if tp.Topic == topic {
				return true
			}
		}
	}
	return false
}

func enablesTiering(key, value string) bool {
	return key == config.TieringKey && strings.EqualFold(strings.TrimSpace(value), "true")
}

// tieredByGregor reports whether a topic comes back from an export, and so has its remote records in gregor's store.
func (in *inspection) tieredByGregor(topic string) bool {
	for _, s := range in.surveys {
		for _, p := range s.Partitions {
			if p.Topic != topic {
				continue
			}
			if _, err := in.FS.Stat(filepath.Join(s.Path, p.TopicPartition.String(), log.TierDir)); err == nil {
				return true
			}
		}
	}
	return false
}

// limitsDeletion reports whether a topic can lose records if the key falls back to its default.
func limitsDeletion(key string) bool {
	declared := config.TopicKeyNamed(key)
	return declared != nil && declared.Cleanup.BlocksImport == config.Yes
}

// rejectedKeys returns why settings are invalid. One that needs another, as a delay needs its target, is valid with it.
func (in *inspection) rejectedKeys(keys map[string]string) map[string]error {
	if in.CheckConfig == nil {
		return nil
	}
	valid, rejected := map[string]string{}, map[string]error{}
	for key, value := range keys {
		if err := in.CheckConfig(map[string]string{key: value}); err != nil {
			rejected[key] = err
		} else {
			valid[key] = value
		}
	}
	for key := range rejected {
		valid[key] = keys[key]
		if in.CheckConfig(valid) == nil {
			delete(rejected, key)
		}
		delete(valid, key)
	}
	return rejected
}

// checkConfig reports and drops settings that the broker would reject, such as a vendor's keys in the KRaft metadata.
// It blocks the import if that could cost records.
func (in *inspection) checkConfig(t *Topic) {
	rejected := in.rejectedKeys(t.Config)
	for _, key := range sortedKeys(t.Config) {
		value, err := t.Config[key], rejected[key]
		switch {
		case enablesTiering(key, value) && !in.tieredByGregor(t.Name):
			in.plan.Lost = append(in.plan.Lost, "topic "+t.Name+" is tiered: segments that are only in the remote storage are not served")
		case err == nil:
			continue
		case limitsDeletion(key):
			in.plan.block(fmt.Sprintf("topic %s: %v; give a valid value with gregor data import --configs",
				t.Name, err))
		default:
			in.plan.Lost = append(in.plan.Lost, fmt.Sprintf("topic %s: %s=%s (%v)", t.Name, key, value, err))
		}
		delete(t.Config, key)
	}
	if in.CheckConfig == nil {
		return
	}
	err := in.CheckConfig(t.Config)
	if err == nil && t.Config["min.compaction.lag.ms"] != "" { // it must not exceed the effective maximum
		err = in.server.ValidateTopic(t.Config)
	}
	if err != nil {
		in.plan.block(fmt.Sprintf("topic %s: its keys do not go together: %v; give others with --configs", t.Name, err))
	}
}
