package objectstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
)

// ProbeKey returns the key of a probe. It is a bulk key, so that the probe meets all options and rights.
func ProbeKey(name string) string { return "gregor-check-" + name + ".log" }

// Probe writes, reads, lists and deletes a small object, to find a missing right before records depend on it. Probes
// that run at the same time need different names.
func Probe(ctx context.Context, s Store, name string) (err error) {
	key, content := ProbeKey(name), rand.Text()
	if err := PutBytes(ctx, s, key, []byte(content)); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, s.Delete(ctx, key)) }()
	data, err := ReadAll(ctx, s, key, 1<<10)
	if err != nil {
		return err
	}
	if string(data) != content {
		return fmt.Errorf("%s does not hold what was just written to it", key)
	}
	for o, err := range s.List(ctx, key) {
		if err != nil || o.Key == key {
			return err
		}
	}
	return fmt.Errorf("%s was written, but the store does not list it", key)
}
