package bucket

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/tiered/objectstore"
)

func TestRefusedKeysArePaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		store := openOnPipes(t, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			fail(w, http.StatusForbidden, "InvalidAccessKeyId")
		})
		for range 2 {
			_, err := read(t, store, "a", 0, -1)
			wantError(t, err, objectstore.ErrRejected)
			wantError(t, store.Delete(t.Context(), "a"), objectstore.ErrRejected)
			<-time.After(time.Second)
		}
		if n := requests.Load(); n != 2 {
			t.Errorf("the server got %d requests", n)
		}
	})
}

func TestPlainNotFoundIsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := openOnPipes(t, http.NotFound)
		_, err := read(t, store, "a", 0, -1)
		wantError(t, err, errPlainNotFound)
		wantError(t, store.Delete(t.Context(), "a"), errPlainNotFound)
	})
}

func TestRefusalsThatPassAndOthers(t *testing.T) {
	for _, c := range []struct {
		status     int
		code, want string
		passes     bool
	}{
		{400, "RequestTimeout", "", true},
		{409, "OperationAborted", "", true},
		{429, "Novel", "", true},
		{503, "Novel", "", true},
		{403, "QuotaExceeded", "is full", false},
		{507, "XMinioStorageFull", "is full", false},
		{403, "UserProjectAccountProblem", "billing", false},
		{409, "ObjectLockedByBucketPolicy", "retention rule", false},
		{400, "Novel", `status 400, "Novel", "Ask us.`, false},
		{403, "Novel", `status 403, "Novel", "Ask us.`, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := openOnPipes(t, func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(c.status)
				fmt.Fprintf(w, "<Error><Code>%s</Code><Message>Ask\nus. %s %s</Message></Error>", c.code,
					r.Header.Get("X-Amz-Security-Token"), strings.Repeat("secret-%2B", 20))
			})
			_, err := read(t, store, "a", 0, -1)
			text := fmt.Sprint(err)
			if errors.Is(err, objectstore.ErrRefused) == c.passes || !strings.Contains(text, c.want) {
				t.Errorf("%+v: %v", c, err)
			}
			if !objectstore.IsOutage(err) || strings.Contains(text, "secret-") {
				t.Errorf("%+v would stop a broker, or shows a token: %v", c, err)
			}
		})
	}
}

func TestWordsOfTheClientAreNotQuoted(t *testing.T) {
	for status, invented := range map[int]string{403: "Access Denied.", 409: "Bucket not empty."} {
		for body, quoted := range map[string]bool{
			"error code: 1018": false,
			"<Error><Code>AccessDenied</Code><Message>" + invented + "</Message></Error>": true,
		} {
			b := open(t, serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
			if _, err := read(t, b, "a", 0, -1); err == nil || strings.Contains(err.Error(), invented) != quoted {
				t.Errorf("status %d with the body %q: %v", status, body, err)
			}
		}
	}
}
