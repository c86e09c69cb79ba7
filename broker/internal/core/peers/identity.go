package peers

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/dialing"
)

const (
	// identityVersion is the first version of ApiVersions that names the cluster and the node that it is meant for.
	identityVersion = 5
	// codeRebootstrapRequired is the response of any other broker.
	codeRebootstrapRequired = 129
)

// identify checks that a broker without identityVersion, such as Apache Kafka on ZooKeeper, is the expected one. It
// must follow the login. Only a response that contradicts the expectation counts, so that a missing API or ACL cannot
// stop a cluster.
func (c *Conn) identify(ctx context.Context, peer *dialing.Peer) error {
	if peer == nil || c.versions[keyAPIVersions].high >= identityVersion {
		return nil
	}
	if err := c.checkClusterID(ctx, peer); err != nil {
		return err
	}
	return c.checkNodeID(ctx, peer)
}

func (c *Conn) checkClusterID(ctx context.Context, peer *dialing.Peer) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all
	if !c.supports(req) {
		return nil
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return fmt.Errorf("asking for its cluster id: %w", err)
	}
	if id := resp.ClusterID; id != nil && *id != peer.ClusterID {
		return c.refuse(peer, fmt.Sprintf("its cluster id is %.64q", *id))
	}
	return nil
}

// checkNodeID relies on Kafka describing only its own configuration.
func (c *Conn) checkNodeID(ctx context.Context, peer *dialing.Peer) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: strconv.Itoa(int(peer.NodeID)),
		ConfigNames:  []string{"broker.id"},
	}}
	if !c.supports(req) {
		return nil
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return fmt.Errorf("asking for its node id: %w", err)
	}
	for _, r := range resp.Resources {
		if r.ErrorCode == kerr.InvalidRequest.Code {
			return c.refuse(peer, "it is another node of that cluster")
		}
	}
	return nil
}

func (c *Conn) supports(req kmsg.Request) bool {
	_, err := c.Version(req)
	return err == nil
}

func (c *Conn) refuse(peer *dialing.Peer, evidence string) error {
	return peer.Refuse(c.conn.RemoteAddr().String(), evidence)
}
