// Package objectstore says what tiered storage needs from a folder or an S3 bucket.
package objectstore
