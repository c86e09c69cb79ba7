package config

import (
	"fmt"
	"strings"
	"testing"
)

const pluginFile = "remote.log.storage.system.enable=true rsm.config.chunk.size=4194304 rsm.config.key.prefix=eu- " +
	"rsm.config.storage.s3.bucket.name=tier rsm.config.storage.s3.region=r rsm.config.storage.aws.access.key.id=id " +
	"rsm.config.storage.aws.secret.access.key=hush "

func remoteOf(t *testing.T, settings string) (*Server, Report, error) {
	t.Helper()
	layer, _ := Settings("test", strings.Fields("log.dirs=/data "+settings))
	s, report, err := NewServer(layer)
	shown := fmt.Sprintf("%v %v %+v", report, err, s.RemoteStore)
	for _, e := range s.DescribeBroker(nil) {
		if err == nil && e.Value != nil {
			shown += *e.Value
		}
	}
	if strings.Contains(shown, "hush") {
		t.Errorf("%s shows its secret", settings)
	}
	return s, report, err
}

func TestRemoteStores(t *testing.T) {
	for settings, want := range map[string]Store{
		"gregor.remote.url=file:///mnt/my%20tier/":                             {Dir: "/mnt/my tier"},
		"gregor.remote.url=file:///mnt remote.log.storage.system.enable=false": {},
		"gregor.remote.url=s3://tier/a/b?endpoint=https://s3.test:9000&sse=AES256": {
			Bucket: "tier", Prefix: "a/b/", Endpoint: "https://s3.test:9000", Encryption: "AES256"},
		pluginFile: {Bucket: "tier", Prefix: "eu-", Region: "r", AccessKeyID: "id", SecretAccessKey: "hush", FromPlugin: true},
	} {
		r, _, err := remoteOf(t, settings)
		if got := r.RemoteStore; err != nil || got != want || r.Tiering == (want == Store{}) {
			t.Errorf("%s: %#v, %v", settings, got, err)
		}
	}
}

func TestWrongRemoteURLs(t *testing.T) {
	for url, want := range map[string]string{
		"/mnt/tier":                                      "must be file:///",
		"file://mnt/tier":                                "three slashes",
		"file:///data/tier":                              "overlaps",
		"s3://tier":                                      "needs ?region",
		"s3://host:9000/tier":                            "the server goes into",
		"s3://id:hush@tier":                              "must not hold credentials",
		"s3://id:hush/x@tier":                            "must be file:///",
		"s3://tier?secret=hush":                          "unknown option",
		"s3://tier?endpoint=https://id:hush@host":        "without a path or credentials",
		"s3://tier/../x?region=r":                        "prefix",
		"s3://tier?region=r&sse=yes":                     "sse must be",
		"s3://tier?endpoint=http://host&ca.file=/ca":     "needs an endpoint with https",
		"s3://other?region=r " + pluginFile:              "disagrees",
		"file:///mnt rsm.config.encryption.enabled=true": "asks for protection",
	} {
		if _, _, err := remoteOf(t, "gregor.remote.url="+url); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", url, err, want)
		}
	}
}

func TestPluginFilesKeepStarting(t *testing.T) {
	for _, settings := range []string{
		"remote.log.storage.system.enable=true",
		pluginFile + "rsm.config.encryption.enabled=true",
		pluginFile + "remote.log.storage.manager.impl.prefix=own. own.encryption.enabled=true",
		pluginFile + "rsm.config.storage.backend.class=x.GcsStorage",
		pluginFile + "rsm.config.storage.aws.session.token=${vault:a:b}",
	} {
		r, report, err := remoteOf(t, settings)
		if err != nil || r.Tiering || !strings.Contains(fmt.Sprint(report.Warnings), "tiered topics are refused") {
			t.Errorf("%s: enabled %v, %v, %v", settings, r.Tiering, report.Warnings, err)
		}
	}
}
