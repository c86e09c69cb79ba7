package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/config"
	"gregor/internal/files/textfile"
)

// tokenAttempts take a second each, and fit into the time of gregor config check.
const tokenAttempts = 3

// credentialsOf uses exactly one source. A chain would hide a mistake by falling back to the machine's role.
func credentialsOf(c config.Store, keys *accessKeys) (*credentials.Credentials, error) {
	if c.Credentials == "instance" {
		return credentials.New(checkedRole{instanceRole(c.Region)}), nil
	}
	keys.value, keys.err = readKeys(c)
	return credentials.New(keys), keys.err
}

func readKeys(c config.Store) (credentials.Value, error) {
	switch {
	case c.AccessKeyID != "":
		return credentials.Value{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey,
			SessionToken: c.SessionToken, SignerType: credentials.SignatureV4}, nil
	case c.CredentialsFile != "":
		return keysFromFile(c.CredentialsFile)
	}
	return keysFromEnvironment()
}

func keysFromEnvironment() (credentials.Value, error) {
	v := credentialsFrom(os.Getenv)
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, rejected("there are no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
			"or add credentials.file=PATH or credentials=instance to gregor.remote.url")
	}
	return v, nil
}

func credentialsFrom(variable func(string) string) credentials.Value {
	get := func(name string) string { return strings.TrimSpace(variable(name)) }
	return credentials.Value{AccessKeyID: get("AWS_ACCESS_KEY_ID"), SecretAccessKey: get("AWS_SECRET_ACCESS_KEY"),
		SessionToken: get("AWS_SESSION_TOKEN"), SignerType: credentials.SignatureV4}
}

// instanceRole gets the role of a pod, a container or a virtual machine, and renews it before it expires.
func instanceRole(region string) *credentials.IAM {
	transport := &http.Transport{DisableKeepAlives: true}
	role := &credentials.IAM{Region: region, Client: &http.Client{Transport: transport, Timeout: 5 * time.Second}}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		// Only STS is beyond this machine. The other services respond in plain text, which a proxy must not see.
		role.Endpoint, transport.Proxy = os.Getenv("AWS_ENDPOINT_URL_STS"), http.ProxyFromEnvironment
	case usesMetadataService():
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	return role
}

// checkedRole tells a role that is refused from a service that is away.
type checkedRole struct{ *credentials.IAM }

func (r checkedRole) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	// minio-go waits a second for the token of the metadata service, and then asks without one, which gets 401. A token
	// that is dropped on the way looks the same as a service that is slow for a while, so it must not stop a broker.
	for range tokenAttempts {
		v, err := r.IAM.RetrieveWithCredContext(cc)
		if err == nil {
			return v, nil
		}
		if !usesMetadataService() || statusOf(err) != http.StatusUnauthorized {
			return v, explainRole(err)
		}
	}
	return credentials.Value{}, refused("credentials=instance gets no token from the instance metadata service, which " +
		"requires one (401 Unauthorized); the service is slow, or a container meets a hop limit of 1. Raise that " +
		"with aws ec2 modify-instance-metadata-options --instance-id ID --http-put-response-hop-limit 2, " +
		"or give the pod a role")
}

func usesMetadataService() bool {
	return os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") == "" && os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") == "" &&
		os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == ""
}

// statusOf returns 0 unless err is a status line, which is all that minio-go returns of the services other than STS.
func statusOf(err error) int {
	first, _, _ := strings.Cut(err.Error(), " ")
	status, _ := strconv.Atoi(first)
	return status
}

func explainRole(err error) error {
	const noRole = "credentials=instance gets no role (%s); give the pod or the machine a role, and check that " +
		"role's trust policy"
	if response, ok := errors.AsType[credentials.ErrorResponse](err); ok {
		said := fmt.Sprintf("%.64q, %.300q", response.STSError.Code, withoutTokens(response.STSError.Message))
		switch response.STSError.Code {
		case "AccessDenied", "InvalidIdentityToken", "ExpiredTokenException", "IDPRejectedClaim", "ValidationError",
			"RegionDisabledException":
			return rejected(noRole, response.STSError.Code)
		case "Throttling", "ThrottlingException", "RequestLimitExceeded", "IDPCommunicationError", "InternalFailure",
			"InternalError", "ServiceUnavailable":
			return fmt.Errorf("getting the credentials of the role: STS responded with %s", said)
		}
		return refused("getting the credentials of the role: STS responded with %s", said)
	}
	_, badTokenFile := errors.AsType[*fs.PathError](err)
	status := statusOf(err)
	switch {
	case badTokenFile, status == http.StatusBadRequest, status == http.StatusForbidden, status == http.StatusNotFound,
		strings.HasPrefix(err.Error(), "No IAM roles"):
		return rejected(noRole, err)
	case status != 0 && !passingStatus(status):
		return refused("getting the credentials of the role: %w", err)
	}
	return fmt.Errorf("getting the credentials of the role: %w", err)
}

func keysFromFile(path string) (credentials.Value, error) {
	v, err := parseKeysFile(path)
	if err != nil {
		return v, rejected("%w", err)
	}
	return v, nil
}

// parseKeysFile reads AWS's credentials file, a file of variables, or the properties of Aiven's plugin. minio-go's
// reader knows only the first, and runs a program if the file names one.
func parseKeysFile(path string) (credentials.Value, error) {
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	text, err := textfile.ReadFile(path, 1<<20)
	if err != nil {
		return credentials.Value{}, fmt.Errorf("cannot read the credentials: %w", err)
	}
	values, section := map[string]string{}, profile
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, " #")
		line = strings.TrimPrefix(strings.TrimSpace(line), "export ")
		if strings.HasPrefix(line, "[") {
			section = strings.TrimPrefix(strings.Trim(line, "[] "), "profile ")
		} else if name, value, ok := strings.Cut(line, "="); ok && section == profile {
			name = strings.TrimPrefix(strings.TrimSpace(name), "rsm.config.storage.")
			values[strings.ToUpper(strings.ReplaceAll(name, ".", "_"))] = strings.Trim(value, " \t\"'")
		}
	}
	v := credentialsFrom(func(name string) string { return values[name] })
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return credentials.Value{}, fmt.Errorf("%s needs aws_access_key_id and aws_secret_access_key for the profile %s",
			path, profile)
	}
	return v, nil
}
