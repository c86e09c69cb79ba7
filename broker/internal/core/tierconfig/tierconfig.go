package tierconfig

import (
	"strings"
	"time"
)

// Slot holds a Broker or a Topic.
type Slot[T any] struct{ settings T }

func (s *Slot[T]) tiering() *T { return &s.settings }

// Of returns the Broker of a *config.Server, or the Topic of a *config.Topic.
func Of[T any](conf interface{ tiering() *T }) *T { return conf.tiering() }

// Broker is the broker's configuration of tiered storage.
type Broker struct {
	// Enabled implies that Store names a folder or a bucket.
	Enabled bool
	Store   Store

	// MetadataPartitions is for a new __remote_log_metadata.
	MetadataPartitions int32

	Backup         bool
	BackupInterval time.Duration

	TaskInterval                     time.Duration
	RetryBackoff, RetryBackoffMax    time.Duration
	CopierThreads, ExpirationThreads int
	// CopyBytesPerSecond and FetchBytesPerSecond are math.MaxInt64 for no limit.
	CopyBytesPerSecond, FetchBytesPerSecond int64

	// CacheBytes is -1 if the broker is to choose.
	CacheBytes                       int64
	ReaderThreads, ReaderMaxPending  int
	FetchMaxWait, ListOffsetsTimeout time.Duration
}

// Topic is a topic's configuration of tiered storage.
type Topic struct {
	// Enabled is also true on a broker that has no store, which must not treat the local segments as the whole log.
	Enabled         bool
	CopyDisabled    bool
	DeleteOnDisable bool
	// A closed segment is copied when it reaches either lag. -1 is never reached.
	CopyLagMs, CopyLagBytes int64
}

// Store says where tiered storage keeps its objects: in Dir, or else in Bucket.
type Store struct {
	Dir    string
	Bucket string
	// Prefix goes before every key in the bucket.
	Prefix string
	// Endpoint is the URL of the S3 server, or empty for AWS.
	Endpoint string
	Region   string
	// PathStyle is "true", "false", or empty to choose by the endpoint.
	PathStyle    string
	CAFile       string
	StorageClass string
	// Encryption is the server-side encryption that every upload asks for: empty, "AES256" or "aws:kms".
	Encryption, KMSKeyID string

	// Credentials come from the keys, else from the file, else from "instance" or the environment.
	AccessKeyID, SecretAccessKey, SessionToken string
	CredentialsFile                            string
	Credentials                                string

	// FromPlugin reports that the rsm.config keys name the store, and not gregor.remote.url.
	FromPlugin bool
}

// String names the store without its options and secrets.
func (r Store) String() string {
	if r.Dir != "" {
		return "file://" + r.Dir
	}
	return strings.TrimSuffix("s3://"+r.Bucket+"/"+r.Prefix, "/")
}
