package clientauth

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// The values of sasl.mechanism.
const (
	Plain       = "PLAIN"
	SCRAM256    = "SCRAM-SHA-256"
	SCRAM512    = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
	MSKIAM      = "AWS_MSK_IAM"

	// Mechanisms lists them for a message.
	Mechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or AWS_MSK_IAM"
)

// Login is a mechanism with its credentials.
type Login struct {
	Mechanism      string
	User, Password string // for PLAIN and SCRAM
	TokenAuth      bool   // User and Password are those of a delegation token
	OAuth          OAuth
	AWS            AWS
	AWSKeys        AWSKeys // replaces AWS
}

// AWS has the keys for MSK's IAM login.
type AWS struct{ AccessKey, SecretKey, SessionToken string }

// AWSKeys returns the keys that are valid now. It is called for each login.
type AWSKeys func() (AWS, error)

// ParsePassword reads the options of a PlainLoginModule or a ScramLoginModule.
func ParsePassword(mechanism string, options map[string]string) Login {
	return Login{
		Mechanism: mechanism, User: options["username"], Password: options["password"],
		TokenAuth: strings.EqualFold(options["tokenauth"], "true"),
	}
}

// SASL returns the mechanism that logs in as l. It makes no connection.
func (l Login) SASL() (sasl.Mechanism, error) {
	switch l.Mechanism {
	case Plain, SCRAM256, SCRAM512:
		return l.passwordMechanism()
	case OAuthBearer:
		return l.OAuth.mechanism()
	case MSKIAM:
		if l.AWSKeys != nil {
			return l.AWSKeys.mechanism(), nil
		}
		if _, err := l.AWS.Fixed(); err != nil {
			return nil, err
		}
		return AWSKeys(l.AWS.Fixed).mechanism(), nil
	}
	return nil, fmt.Errorf("sasl.mechanism=%.50q must be %s", l.Mechanism, Mechanisms)
}

func (l Login) passwordMechanism() (sasl.Mechanism, error) {
	if l.User == "" || l.Password == "" {
		return nil, errors.New(`the options username="..." and password="..." are required`)
	}
	auth := scram.Auth{User: l.User, Pass: l.Password, IsToken: l.TokenAuth}
	switch l.Mechanism {
	case SCRAM256:
		return auth.AsSha256Mechanism(), nil
	case SCRAM512:
		return auth.AsSha512Mechanism(), nil
	}
	return plain.Auth{User: l.User, Pass: l.Password}.AsMechanism(), nil
}

// AWSKeysFix says where a client's keys for AWS_MSK_IAM belong.
const AWSKeysFix = `set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the options awsAccessKeyId="..." and ` +
	`awsSecretAccessKey="..."`

// Fixed is the AWSKeys that never change.
func (a AWS) Fixed() (AWS, error) {
	if a.AccessKey == "" || a.SecretKey == "" {
		return a, errors.New("a key is missing, and gregor does not use the role of its machine; " + AWSKeysFix)
	}
	return a, nil
}

func (keys AWSKeys) mechanism() sasl.Mechanism {
	return aws.ManagedStreamingIAM(func(context.Context) (aws.Auth, error) {
		a, err := keys()
		return aws.Auth{AccessKey: a.AccessKey, SecretKey: a.SecretKey, SessionToken: a.SessionToken, UserAgent: "gregor"}, err
	})
}
