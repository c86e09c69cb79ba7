package bucket

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"gregor/internal/config"
)

const defaultRegion = "us-east-1"

// newClient undoes two habits of minio-go, which replaces the host of an AWS endpoint by one from its own table. It
// takes the dual-stack host even if another was named, and that of us-east-1 for a region that it does not know.
func newClient(c config.Store, keys *credentials.Credentials, transport http.RoundTripper) (*minio.Core, error) {
	endpoint, err := url.Parse(cmp.Or(c.Endpoint, "https://s3.amazonaws.com"))
	if err != nil {
		return nil, err
	}
	region := cmp.Or(c.Region, s3utils.GetRegionFromURL(*endpoint), defaultRegion)
	if s3utils.IsAmazonEndpoint(*endpoint) && region != defaultRegion {
		transport = &regionalTransport{next: transport, region: region, keys: keys}
	}
	styles := map[string]minio.BucketLookupType{"true": minio.BucketLookupPath, "false": minio.BucketLookupDNS}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: keys, Secure: endpoint.Scheme == "https", Transport: transport, MaxRetries: 3,
		Region: region, BucketLookup: styles[c.PathStyle],
	})
	if err != nil {
		return nil, err
	}
	client.SetS3EnableDualstack(c.Endpoint == "" || strings.Contains(endpoint.Host, "dualstack"))
	return client, nil
}

// regionalTransport sends requests that are addressed to the default region to another one.
type regionalTransport struct {
	next   http.RoundTripper
	region string
	keys   *credentials.Credentials
}

func (t *regionalTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	service, misdirected := strings.CutSuffix(r.URL.Host, awsDomain(defaultRegion))
	if !misdirected {
		return t.next.RoundTrip(r)
	}
	v, err := t.keys.GetWithContext(nil)
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.URL.Host = service + awsDomain(t.region)
	r.Host = r.URL.Host
	return t.next.RoundTrip(signer.SignV4(*r, v.AccessKeyID, v.SecretAccessKey, v.SessionToken, t.region))
}

func awsDomain(region string) string {
	if strings.HasPrefix(region, "cn-") {
		return "." + region + ".amazonaws.com.cn"
	}
	return "." + region + ".amazonaws.com"
}
