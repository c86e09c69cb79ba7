package config

import (
	"path/filepath"
	"strings"
)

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
		return "file:///" + strings.TrimPrefix(filepath.ToSlash(r.Dir), "/")
	}
	return strings.TrimSuffix("s3://"+r.Bucket+"/"+r.Prefix, "/")
}
