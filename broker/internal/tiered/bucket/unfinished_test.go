package bucket

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/vfs"
)

func discardAll(t *testing.T, b *Bucket) (discarded int) {
	t.Helper()
	found, err := b.ListUnfinished(t.Context())
	must(t, err)
	for _, u := range found {
		must(t, b.Discard(t.Context(), u))
		must(t, b.Discard(t.Context(), u))
	}
	return len(found)
}

func TestUploadInterruptedAtEachRequest(t *testing.T) {
	// The requests begin the upload, send two parts, and complete it.
	for step := int32(1); step <= 4; step++ {
		for _, arrives := range []bool{false, true} {
			server := fakeS3(t)
			var requests atomic.Int32
			dying := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
				n := requests.Add(1)
				if n < step {
					server(w, r)
					return
				}
				if n == step && arrives {
					server(httptest.NewRecorder(), r)
				}
				io.Copy(io.Discard, r.Body)
				fail(w, http.StatusBadRequest, "Interrupted")
			}))
			wantError(t, objectstore.PutBytes(t.Context(), dying, "a.pack", content(partBytes+1)), objectstore.ErrRefused)

			b := open(t, serve(t, server))
			const neighbour = "eu/production/a.pack"
			_, err := b.s3.client.NewMultipartUpload(t.Context(), "tier", neighbour, b.s3.options)
			must(t, err)
			discardAll(t, b)
			left, err := b.s3.client.ListMultipartUploads(t.Context(), "tier", "", "", "", "", 10)
			if len(left.Uploads) != 1 || left.Uploads[0].Key != neighbour {
				t.Errorf("request %d, arrives %v: the bucket has %+v, %v", step, arrives, left.Uploads, err)
			}
		}
	}
}

func TestUploadsOnSeveralPagesAndOnlyWithoutAPrefix(t *testing.T) {
	b := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		page := "<Upload><Key>eu/prod/a</Key></Upload><IsTruncated>true</IsTruncated><NextKeyMarker>a</NextKeyMarker>"
		if r.URL.Query().Get("prefix") != "" {
			page = ""
		} else if r.URL.Query().Get("key-marker") == "a" {
			page = "<Upload><Key>eu/prod/b</Key></Upload><Upload><Key>eu/test/c</Key></Upload>"
		}
		fmt.Fprint(w, "<ListMultipartUploadsResult>"+page+"</ListMultipartUploadsResult>")
	}))
	if found, err := b.ListUnfinished(t.Context()); len(found) != 2 || found[1].Key != "b" {
		t.Errorf("found %+v, %v", found, err)
	}
}

func TestListingWithoutAPrefixMayBeRefused(t *testing.T) {
	for status, code := range map[int]string{
		400: "InvalidArgument", 401: "Unauthorized", 403: "AccessDenied", 501: "NotImplemented", 409: "OperationAborted",
	} {
		b := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("prefix") == "" {
				fail(w, status, code)
				return
			}
			fmt.Fprint(w, "<ListMultipartUploadsResult></ListMultipartUploadsResult>")
		}))
		_, err := b.ListUnfinished(t.Context())
		if worthRepeating := code == "OperationAborted"; (err != nil) != worthRepeating {
			t.Errorf("%s: %v", code, err)
		}
	}
}

func TestServerThatCannotListUploadsPromisesNoErasure(t *testing.T) {
	b := failing(t, http.StatusNotImplemented, "NotImplemented", func(*http.Request) bool { return true })
	if _, err := b.ListUnfinished(t.Context()); !strings.Contains(fmt.Sprint(err), "no erasure can be confirmed") {
		t.Errorf("the listing has ended with %v", err)
	}
}

func TestMissingRightsForUploadsAreNamed(t *testing.T) {
	b := failing(t, http.StatusForbidden, "AccessDenied", func(*http.Request) bool { return true })
	_, listing := b.ListUnfinished(t.Context())
	aborting := b.Discard(t.Context(), objectstore.Unfinished{Key: "a", ID: "1"})
	for right, err := range map[string]error{"s3:ListBucketMultipartUploads": listing, "s3:AbortMultipartUpload": aborting} {
		if !strings.Contains(fmt.Sprint(err), right) {
			t.Errorf("%s is not named: %v", right, err)
		}
	}
}

func TestDiscardedFileFailsItsPutAndSparesLocks(t *testing.T) {
	dir := t.TempDir()
	b := OpenFolder(vfs.OS(), dir)
	must(t, os.WriteFile(dir+"/"+uploadName("owner"), nil, 0o600))
	body, feed := io.Pipe()
	done := make(chan error)
	go func() { done <- b.Put(t.Context(), "a.pack", body, 3) }()
	for range 2 { // the second write is taken only after the file has got the first
		_, err := feed.Write([]byte("a"))
		must(t, err)
	}
	if n := discardAll(t, b); n != 1 {
		t.Errorf("%d files were discarded", n)
	}
	_, err := feed.Write([]byte("a"))
	must(t, err)
	if err := <-done; !objectstore.IsOutage(err) {
		t.Errorf("the upload has ended with %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 || left[0].Name() != uploadName("owner") {
		t.Errorf("the folder has %v", left)
	}
}

func TestOldVersionsAreNoticed(t *testing.T) {
	const rule = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>%s</Prefix>%s</Filter>" +
		"<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays>%s</NoncurrentVersionExpiration></Rule>" +
		"</LifecycleConfiguration>"
	for _, c := range []struct {
		versioning, rulePrefix, deleteMarker string
		filter, expiry                       string
		keeps, expires                       bool
	}{
		{},
		{versioning: "Enabled", rulePrefix: "us/", keeps: true},
		{versioning: "Suspended", rulePrefix: "eu/", keeps: true, expires: true},
		{versioning: "Enabled", rulePrefix: "eu/", expiry: "<NewerNoncurrentVersions>3</NewerNoncurrentVersions>", keeps: true},
		{versioning: "Enabled", rulePrefix: "eu/", filter: "<ObjectSizeGreaterThan>9</ObjectSizeGreaterThan>", keeps: true},
		{deleteMarker: "true", keeps: true},
	} {
		b := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch query := r.URL.Query(); {
			case r.Method == http.MethodDelete:
				w.Header().Set("X-Amz-Delete-Marker", c.deleteMarker)
				w.WriteHeader(http.StatusNoContent)
			case query.Has("versioning") && c.versioning != "":
				fmt.Fprintf(w, "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>", c.versioning)
			case query.Has("lifecycle") && c.rulePrefix != "":
				fmt.Fprintf(w, rule, c.rulePrefix, c.filter, c.expiry)
			default:
				fail(w, http.StatusForbidden, "AccessDenied")
			}
		}))
		must(t, b.Delete(t.Context(), "a"))
		if keeps, expires := b.KeepsVersions(t.Context()), b.ExpiresVersions(t.Context()); keeps != c.keeps || expires != c.expires {
			t.Errorf("%+v: keeps is %v, and expires is %v", c, keeps, expires)
		}
	}
}

func TestBatchOfSingleDeletionsMayTakeLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := openOnPipes(t, func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(stallTime / 2)
			if r.Method != http.MethodDelete {
				t.Errorf("Google's store got a %s request", r.Method)
			}
			w.WriteHeader(http.StatusNoContent)
		})
		// The client knows the store by its name. Its connections are still the pipes, also if a proxy is set.
		keys, err := credentialsOf(settings(""), b.s3.keys)
		must(t, err)
		b.s3.transport.current.Load().Proxy = nil
		b.s3.client, err = newClient(settings("http://storage.googleapis.com"), keys, b.s3.transport)
		must(t, err)
		must(t, objectstore.DeleteAll(t.Context(), b, []string{"a", "b", "c", "d"}))
	})
}
