package securitycheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"time"

	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config"
)

// checkRemoteStore tries the store of tiered storage. Only an outage that is known to pass is a mere warning.
func (c *checker) checkRemoteStore(ctx context.Context) {
	if !c.conf.Tiering {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	location := c.conf.RemoteStore
	store, err := bucket.Open(ctx, location)
	if err != nil {
		c.fail(err)
		return
	}
	defer store.Close()
	if ctx.Err() != nil { // the caller wants only the errors of the settings
		return
	}
	o, err := owner.Read(ctx, store) // before any write, at which some servers create a mistyped bucket
	isOwned := err == nil
	if isOwned || errors.Is(err, objectstore.ErrNotFound) {
		err = objectstore.Probe(ctx, store, rand.Text())
	}
	if err == nil {
		err = store.ProbeUploads(ctx, rand.Text())
	}
	if err == nil && store.KeepsVersions(ctx) && !store.ExpiresVersions(ctx) {
		c.warnf("%s keeps old versions and shows no rule that expires them all, so deleted records stay readable and "+
			"billed; add a lifecycle rule for noncurrent versions, unless it has one that these credentials may not read",
			location)
	}
	lasts := errors.Is(err, objectstore.ErrRejected) || errors.Is(err, objectstore.ErrRefused)
	switch {
	case err == nil && isOwned:
		add(&c.Notes, fmt.Sprintf("%s works, and belongs to cluster %.64q", location, o.ClusterID))
	case err == nil:
		add(&c.Notes, fmt.Sprintf("%s works, and no cluster uses it yet", location))
	case lasts && !location.FromPlugin:
		c.fail(fmt.Errorf("gregor.remote.url=%s: %w", location, err))
	default:
		c.warnf("%s is unavailable, so the broker would start and keep all segments on its disk: %v", location, err)
	}
}

func (c *checker) checkRemoteEndpoint() {
	u, err := url.Parse(c.conf.RemoteStore.Endpoint)
	if err == nil && u.Scheme == "http" && !(config.Listener{Host: u.Hostname()}).IsLoopback() {
		c.warnf("records and backups travel to %s without encryption; use an endpoint with https://", u)
	}
}
