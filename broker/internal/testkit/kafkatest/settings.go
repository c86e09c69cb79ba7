package kafkatest

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/quota"
)

// More types of configuration resources.
const (
	GroupResource         = kmsg.ConfigResourceTypeGroupConfig
	ClientMetricsResource = kmsg.ConfigResourceTypeClientMetrics
)

// TransactionVersion is the name of the only feature.
const TransactionVersion = "transaction.version"

// The upgrade types of UpdateFeatures.
const Upgrade, SafeDowngrade, UnsafeDowngrade = 1, 2, 3

// MustAlter changes keys of one resource or fails the test.
func (c *Client) MustAlter(
	kind kmsg.ConfigResourceType, name string, ops ...kmsg.IncrementalAlterConfigsRequestResourceConfig,
) {
	c.T.Helper()
	if got := c.IncrementalAlter(kind, name, false, ops...); got != Altered {
		c.T.Fatalf("altering %v %q: %s", kind, name, got)
	}
}

// Configs describes a resource with one line for each key, or returns the error code and message.
func (c *Client) Configs(kind kmsg.ConfigResourceType, name string, keys ...string) string {
	c.T.Helper()
	r := DescribeConfigsRequest(kind, name, keys...)
	r.IncludeSynonyms = true
	got := Do[*kmsg.DescribeConfigsResponse](c, 4, r).Resources[0]
	if got.ErrorCode != 0 {
		return fmt.Sprintf("%d %s", got.ErrorCode, Text(got.ErrorMessage))
	}
	var lines []string
	for _, e := range got.Configs {
		line := fmt.Sprintf("%s=%s %d", e.Name, Text(e.Value), e.Source)
		for _, s := range e.ConfigSynonyms {
			line += fmt.Sprintf(" [%s=%s %d]", s.Name, Text(s.Value), s.Source)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// SetQuota sets one quota of a client id, which may be quota.Default.
func (c *Client) SetQuota(clientID string, k quota.Kind, v float64) {
	c.T.Helper()
	r := kmsg.NewPtrAlterClientQuotasRequest()
	e := kmsg.NewAlterClientQuotasRequestEntry()
	part := kmsg.NewAlterClientQuotasRequestEntryEntity()
	part.Type = "client-id"
	if clientID != quota.Default {
		part.Name = &clientID
	}
	e.Entity = append(e.Entity, part)
	e.Ops = append(e.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: k.String(), Value: v})
	r.Entries = append(r.Entries, e)
	if got := Do[*kmsg.AlterClientQuotasResponse](c, 1, r).Entries[0]; got.ErrorCode != 0 {
		c.T.Fatalf("quota %s of %s: error %d %s", k, clientID, got.ErrorCode, *got.ErrorMessage)
	}
}

// Quotas describes all quotas, with one line for each entity.
func (c *Client) Quotas() (lines []string) {
	resp := Do[*kmsg.DescribeClientQuotasResponse](c, 1, kmsg.NewPtrDescribeClientQuotasRequest())
	for _, e := range resp.Entries {
		line := ""
		for _, part := range e.Entity {
			name := quota.Default
			if part.Name != nil {
				name = *part.Name
			}
			line += part.Type + "=" + name + " "
		}
		for _, v := range e.Values {
			line += fmt.Sprint(v.Key, " ", v.Value)
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}

// ScramUpsertion returns a credential with a fixed salt and password.
func ScramUpsertion(user string, mechanism int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
	return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: user, Mechanism: mechanism, Iterations: iterations,
		Salt: []byte("salt"), SaltedPassword: []byte("salted")}
}

// SetScram gives a user a SCRAM-SHA-256 credential with 4096 iterations.
func (c *Client) SetScram(user string) {
	c.T.Helper()
	r := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	r.Upsertions = append(r.Upsertions, ScramUpsertion(user, 1, 4096))
	if code := Do[*kmsg.AlterUserSCRAMCredentialsResponse](c, 0, r).Results[0].ErrorCode; code != 0 {
		c.T.Fatalf("credential of %s: error %d", user, code)
	}
}

// ScramUsers describes all credentials as user:mechanism/iterations.
func (c *Client) ScramUsers() string {
	var all []string
	resp := Do[*kmsg.DescribeUserSCRAMCredentialsResponse](c, 0, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
	for _, r := range resp.Results {
		for _, info := range r.CredentialInfos {
			all = append(all, fmt.Sprintf("%s:%d/%d", r.User, info.Mechanism, info.Iterations))
		}
	}
	return strings.Join(all, " ")
}

// DowngradeTransactions sets transaction.version to 1.
func (c *Client) DowngradeTransactions() {
	c.T.Helper()
	r := kmsg.NewPtrUpdateFeaturesRequest()
	r.FeatureUpdates = append(r.FeatureUpdates, FeatureUpdate(1, true, SafeDowngrade))
	if code := Do[*kmsg.UpdateFeaturesResponse](c, 1, r).ErrorCode; code != 0 {
		c.T.Fatalf("downgrade: error %d", code)
	}
}

// GaugeData returns one gauge as a client pushes it, in OpenTelemetry's MetricsData.
func GaugeData(name string, v float64) []byte {
	nested := func(n byte, body []byte) []byte {
		return append(binary.AppendUvarint([]byte{n<<3 | 2}, uint64(len(body))), body...)
	}
	point := binary.LittleEndian.AppendUint64([]byte{4<<3 | 1}, math.Float64bits(v))
	return nested(1, nested(2, nested(2, append(nested(1, []byte(name)), nested(5, nested(1, point))...))))
}
