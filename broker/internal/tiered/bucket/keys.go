package bucket

import (
	"os"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/login/clientauth"
)

// Keys returns the AWS keys of "instance" or of a file, for a login at another service. Nothing is read until they are
// needed, and each login reads the file. Without a source, it returns nil.
func Keys(source string) clientauth.AWSKeys {
	if source == "" {
		return nil
	}
	read := func() (credentials.Value, error) { return parseKeysFile(source) }
	if source == "instance" {
		role := credentials.New(instanceRole(os.Getenv("AWS_REGION")))
		read = func() (credentials.Value, error) { return role.GetWithContext(nil) }
	}
	return func() (clientauth.AWS, error) {
		v, err := read()
		return clientauth.AWS{AccessKey: v.AccessKeyID, SecretKey: v.SecretAccessKey, SessionToken: v.SessionToken}, err
	}
}
