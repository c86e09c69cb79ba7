package bucket

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"gregor/broker/internal/tiered/objectstore"
)

const unconfirmable = "so no erasure can be confirmed on it; look for incomplete uploads with its own tools, or use " +
	"a server that lists them"

// ListUnfinished implements objectstore.Keeper.
func (b *Bucket) ListUnfinished(ctx context.Context) ([]objectstore.Unfinished, error) {
	return objectstore.KeeperOf(b.Store).ListUnfinished(ctx)
}

// Discard implements objectstore.Keeper.
func (b *Bucket) Discard(ctx context.Context, u objectstore.Unfinished) error {
	return objectstore.KeeperOf(b.Store).Discard(ctx, u)
}

// KeepsVersions implements objectstore.Keeper.
func (b *Bucket) KeepsVersions(ctx context.Context) bool {
	return objectstore.KeeperOf(b.Store).KeepsVersions(ctx)
}

// ExpiresVersions reports whether the bucket shows a lifecycle rule that deletes the old versions of all objects.
func (b *Bucket) ExpiresVersions(ctx context.Context) bool {
	if b.s3 == nil {
		return false
	}
	w := watch(ctx)
	defer w.stop()
	lifecycle, err := b.s3.client.GetBucketLifecycle(w.ctx, b.s3.bucket)
	if err != nil {
		return false
	}
	for _, rule := range lifecycle.Rules {
		filter := rule.RuleFilter
		bySize := filter.ObjectSizeGreaterThan > 0 || filter.ObjectSizeLessThan > 0
		onlySome := bySize || !filter.And.IsEmpty() || !filter.Tag.IsEmpty()
		covers := strings.HasPrefix(b.s3.prefix, rule.Prefix+filter.Prefix) && !onlySome
		// A deleted object has a single old version, so a rule that keeps the newest ones keeps that for ever.
		expiry := rule.NoncurrentVersionExpiration
		if covers && rule.Status == "Enabled" && !expiry.IsDaysNull() && expiry.NewerNoncurrentVersions == 0 {
			return true
		}
	}
	return false
}

func (s *s3) ListUnfinished(ctx context.Context) (found []objectstore.Unfinished, err error) {
	err = s.request(ctx, "*", func(w *watchdog, _ string) (err error) {
		found, err = s.listUploads(w, s.prefix)
		if err == nil && len(found) == 0 && s.prefix != "" {
			// MinIO takes a prefix for a whole key, and lists other uploads only without one.
			found, err = s.listUploads(w, "")
			cause := explain(w, "*", err)
			if errors.Is(cause, objectstore.ErrRejected) || errors.Is(cause, objectstore.ErrRefused) {
				// The credentials are limited to the prefix, or the server requires one. The first listing stands.
				return nil
			}
		}
		switch {
		case isDenied(err):
			return rejected("the credentials may not list multipart uploads; allow s3:ListBucketMultipartUploads")
		case minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented:
			return rejected("the server cannot list multipart uploads, " + unconfirmable)
		}
		return err
	})
	return found, err
}

// listUploads asks for the uploads below a prefix of the bucket, and returns those that are in this store.
func (s *s3) listUploads(w *watchdog, prefix string) (found []objectstore.Unfinished, err error) {
	var afterKey, afterID string
	for {
		page, err := s.client.ListMultipartUploads(w.ctx, s.bucket, prefix, afterKey, afterID, "", 1000)
		if err != nil {
			return found, ignoreGone(err)
		}
		w.progress()
		for _, u := range page.Uploads {
			if key, inside := strings.CutPrefix(u.Key, s.prefix); inside {
				found = append(found, objectstore.Unfinished{Key: key, Digest: objectstore.KeyDigest(key), ID: u.UploadID})
			}
		}
		if !page.IsTruncated {
			return found, nil
		}
		if page.NextKeyMarker == afterKey && page.NextUploadIDMarker == afterID {
			return nil, rejected("the server's list of multipart uploads does not end, " + unconfirmable)
		}
		afterKey, afterID = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

func (s *s3) Discard(ctx context.Context, u objectstore.Unfinished) error {
	return s.request(ctx, u.Key, func(w *watchdog, object string) error {
		err := s.client.AbortMultipartUpload(w.ctx, s.bucket, object, u.ID)
		if isDenied(err) {
			return rejected("the credentials may not abort multipart uploads; allow s3:AbortMultipartUpload")
		}
		return ignoreGone(err)
	})
}

// KeepsVersions needs no right: if the server does not say how the bucket is set, the responses to deletions decide.
func (s *s3) KeepsVersions(ctx context.Context) bool {
	w := watch(ctx)
	defer w.stop()
	versioning, err := s.client.GetBucketVersioning(w.ctx, s.bucket)
	// A bucket whose versioning is suspended still has the versions from before.
	return (err == nil && (versioning.Enabled() || versioning.Suspended())) || s.transport.sawDeleteMarker.Load()
}

// ListUnfinished leaves out the files that are the locks of conditional writes. They never have records.
func (f *folder) ListUnfinished(ctx context.Context) ([]objectstore.Unfinished, error) {
	var found []objectstore.Unfinished
	err := f.run(ctx, "*", func(*watchdog) error {
		entries, err := f.fs.List(f.root)
		lockLength := len(uploadName(""))
		for _, entry := range entries {
			if name := entry.Name(); strings.HasPrefix(name, uploadPrefix) && len(name) > lockLength {
				found = append(found, objectstore.Unfinished{Digest: name[len(uploadPrefix):lockLength], ID: name[lockLength:]})
			}
		}
		return err
	})
	if err != nil { // the work may still be writing to found
		return nil, err
	}
	return found, nil
}

func (f *folder) Discard(ctx context.Context, u objectstore.Unfinished) error {
	name := uploadPrefix + u.Digest + u.ID
	return f.run(ctx, name, func(*watchdog) error {
		if err := ignoreMissing(f.fs.Remove(f.path(name))); err != nil {
			return err
		}
		return f.fs.SyncDir(f.root)
	})
}

// KeepsVersions cannot see the snapshots of a file system.
func (f *folder) KeepsVersions(context.Context) bool { return false }
