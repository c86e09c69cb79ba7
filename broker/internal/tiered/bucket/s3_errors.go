package bucket

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7"

	"gregor/broker/internal/tiered/objectstore"
)

// explain tells a wrong setting from an outage. It leaves out the server's message, which may repeat a session token.
func explain(w *watchdog, key string, err error) error {
	var response minio.ErrorResponse
	switch {
	case err == nil:
		return nil
	case w.err() != nil:
		return fmt.Errorf("%s: %w", key, w.err())
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.HostnameError)):
		return rejected("%w; check the endpoint, or add ca.file=PATH to gregor.remote.url", err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return rejected("the endpoint does not speak TLS; check its scheme and port")
	case !errors.As(err, &response):
		return err
	}
	switch code := response.Code; code {
	case "NoSuchKey":
		return fmt.Errorf("%s: %w", key, objectstore.ErrNotFound)
	case "PreconditionFailed":
		return fmt.Errorf("%s: %w", key, objectstore.ErrExists)
	case "InvalidRange":
		return fmt.Errorf("%s is too short: %w", key, objectstore.ErrDamaged)
	case "BadDigest", "XAmzContentChecksumMismatch":
		return fmt.Errorf("%s: %w (%s)", key, errMismatch, code)
	case "InvalidObjectState":
		return fmt.Errorf("%s: %w", key, objectstore.ErrArchived)
	case "NoSuchBucket", "InvalidBucketName":
		return rejected("the bucket does not exist (%s); create it, or correct gregor.remote.url", code)
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidSecurity":
		return rejected("the server does not accept the credentials (%s); check the access key and its secret", code)
	case "ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired":
		return rejected("the session token has expired (%s); renew it, or add credentials.file=PATH or "+
			"credentials=instance to gregor.remote.url, which need no restart for that", code)
	case "RequestTimeTooSkewed":
		return rejected("the clocks of this machine and the server differ too much (%s); set the one that is wrong", code)
	case "KMS.DisabledException", "KMS.KMSInvalidStateException", "KMS.InvalidKeyUsageException",
		"KMS.AccessDeniedException", "KMS.NotFoundException":
		return rejected("the KMS key cannot be used (%s); enable it and allow its use, or correct sse.kms.key.id", code)
	case "AccessDenied", "AllAccessDisabled", "AccountProblem":
		return rejected("access to %s is denied (%s); check the credentials, which must be allowed to get, put, delete "+
			"and list objects, and to list and abort multipart uploads", key, code)
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion", "IllegalLocationConstraintException":
		return rejected("the bucket is in another region (%s); correct region= in gregor.remote.url", code)
	case "InvalidStorageClass", "InvalidEncryptionAlgorithmError", "NotImplemented":
		return rejected("the server does not support the request (%s); check storage.class and sse", code)
	}
	if response.StatusCode == http.StatusUnauthorized {
		return rejected("the server does not accept the credentials (%.40q); check the access key and its secret",
			response.Code)
	}
	return fmt.Errorf("%s: the server responded with status %d, %.40q", key, response.StatusCode, response.Code)
}
