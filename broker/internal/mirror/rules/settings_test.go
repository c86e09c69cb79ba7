package rules

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
)

func keysOf(text string) map[string]string {
	keys := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		keys[key] = value
	}
	return keys
}

func TestSettings(t *testing.T) {
	server, _, err := config.NewServer()
	if err != nil {
		t.Fatal(err)
	}
	const state = " gregor.mirror=old/mirroring/AAAAAAAAAAAAAAAAAAAAAQ/7/1"
	for name, c := range map[string]struct{ own, inherited, local, exclude, include, want, refused string }{
		"missing and refused values delete nothing": {
			own: "delete.retention.ms=-1 segment.ms=5000", refused: "delete.retention.ms",
			want: "retention.ms=-1 delete.retention.ms=3153600000000 segment.ms=5000" + state,
		},
		"defaults are copied where they differ": {
			inherited: "compression.type=lz4 segment.jitter.ms=0 vendor.key=1 message.timestamp.difference.max.ms=9",
			want:      "compression.type=lz4 segment.jitter.ms= message.timestamp.difference.max.ms=9",
		},
		"defaults never turn syncing off": {
			inherited: "flush.messages=999", own: "flush.ms=5 preallocate=true", include: "flush.",
			want: "flush.messages= flush.ms=5 preallocate=",
		},
		"closing stays behind": {
			own: "gregor.read.enabled=false gregor.mirror.forks=1 max.message.bytes=0", include: "gregor.",
			local: "max.message.bytes=500", want: "gregor.read.enabled= max.message.bytes=500", refused: "max.message.bytes",
		},
		"only copied keys are removed": {
			local: "gregor.key.index=true compression.type=lz4" + state + "/+compression.type",
			want:  "gregor.key.index=true compression.type=" + state,
		},
		"an excluded key belongs to the user": {
			own: "retention.ms=1 compression.type=lz4", local: "retention.ms=2", exclude: "retention.ms",
			want: "retention.ms=2" + state + "/+compression.type,-retention.ms",
		},
		"a refused key keeps its value and holds up no other": {
			own: "compression.type=new vendor.key=1 segment.jitter.ms=3", refused: "compression.type vendor.key",
			local: "compression.type=lz4" + state + "/+compression.type", want: "compression.type=lz4 segment.jitter.ms=3",
		},
		"a target is not copied without its delay": {
			own: "gregor.deliver.to=t gregor.deliver.after.ms=-5", want: "gregor.deliver.to=", refused: "gregor.deliver.to",
		},
		"tiering stays on": {
			own: "remote.storage.enable=false", local: "remote.storage.enable=true" + state + "/+remote.storage.enable",
			want: "remote.storage.enable=true",
		},
	} {
		s := Settings{
			Source: keysOf(c.inherited + " " + c.own), Own: map[string]bool{}, Check: server.ValidateTopic,
			Defaults: keysOf("compression.type=producer segment.jitter.ms=0 flush.messages=1"),
			Excludes: func(key string) bool { return key == c.exclude },
			Includes: func(key string) bool { return c.include != "" && strings.HasPrefix(key, c.include) },
		}
		for key := range keysOf(c.own) {
			s.Own[key] = true
		}
		got, refused, err := s.Apply(keysOf(state + " " + c.local))
		if err != nil || strings.Join(slices.Sorted(maps.Keys(refused)), " ") != c.refused {
			t.Errorf("%s: refused %v, %v", name, refused, err)
		}
		for key, want := range keysOf(c.want) {
			if got[key] != want {
				t.Errorf("%s: %s is %q, want %q", name, key, got[key], want)
			}
		}
		if again, _, _ := s.Apply(got); !maps.Equal(again, got) {
			t.Errorf("%s: the next round changes %v to %v", name, got, again)
		}
	}
}

func TestRefusedRetentionGroupsHoldUpNothing(t *testing.T) {
	for groups, retention := range map[string]string{"workers": "-1", "": "5"} {
		s := Settings{
			Source: keysOf("retention.ms=5 segment.ms=7000 " + topickey.RetentionGroups + "=" + groups),
			Check: func(keys map[string]string) error {
				if _, set := keys[topickey.RetentionGroups]; set {
					return errors.New("a broker is older")
				}
				return nil
			},
			Excludes: func(string) bool { return false }, Includes: func(string) bool { return false },
		}
		got, refused, err := s.Apply(keysOf("gregor.mirror=old/mirroring/AAAAAAAAAAAAAAAAAAAAAQ/7/1"))
		_, set := got[topickey.RetentionGroups]
		if err != nil || set || got["retention.ms"] != retention || got["segment.ms"] != "7000" {
			t.Errorf("groups %q: got %v, %v", groups, got, err)
		}
		if reported := refused[topickey.RetentionGroups] != nil; reported != (groups != "") {
			t.Errorf("groups %q: refused %v", groups, refused)
		}
	}
}
