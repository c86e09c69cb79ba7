package bucket

import (
	"os"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/clientauth"
)

// Keys returns the AWS keys of "instance" or of a file, renewed as those of a store are, for a login at another service.
// Nothing is read until they are needed. Without a source, it returns nil.
func Keys(source string) clientauth.AWSKeys {
	var current *credentials.Credentials
	switch source {
	case "":
		return nil
	case "instance":
		current = credentials.New(instanceRole(os.Getenv("AWS_REGION")))
	default:
		current = credentials.New(&accessKeys{load: func() (credentials.Value, error) { return parseKeysFile(source) }})
	}
	return func() (clientauth.AWS, error) {
		v, err := current.GetWithContext(nil)
		return clientauth.AWS{AccessKey: v.AccessKeyID, SecretKey: v.SecretAccessKey, SessionToken: v.SessionToken}, err
	}
}
