package groupcoord

import (
	"context"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/streamsgroup"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

// describeNotFoundVersion is the first version of DescribeGroups that reports GROUP_ID_NOT_FOUND (KIP-1043). Before it,
// an unknown group is "Dead" without an error.
const describeNotFoundVersion = 6

func (c *Coordinator) handleDescribe(_ context.Context, req api.Request, r *kmsg.DescribeGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, 0, len(r.Groups))
	for _, id := range api.Distinct(r.Groups) {
		out := kmsg.NewDescribeGroupsResponseGroup()
		if err := req.Check(api.Describe, api.Group(id)); err != nil {
			out.Group, out.ErrorCode, out.ErrorMessage = id, kafkaerr.Code(err), kafkaerr.Message(err)
		} else {
			out = c.describeGroup(id, r.Version)
		}
		out.AuthorizedOperations = api.OperationsNotRequested
		if r.IncludeAuthorizedOperations && out.ErrorCode == 0 {
			out.AuthorizedOperations = req.AuthorizedOperations(api.Group(id))
		}
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

func (c *Coordinator) describeGroup(id string, version int16) kmsg.DescribeGroupsResponseGroup {
	out := kmsg.NewDescribeGroupsResponseGroup()
	out.Group = id
	out.Members = []kmsg.DescribeGroupsResponseGroupMember{}
	p, err := c.Find(id)
	if err != nil {
		out.ErrorCode = err.Code
		return out
	}
	found := p.Read(id, func(m *machine) {
		if m.classic != nil {
			out = m.classic.Describe()
		}
	})
	if out.State != "" {
		return out
	}
	if p.Resigned() {
		return c.describeGroup(id, version) // the group may have been unloaded just now
	}
	out.State = group.Dead.String()
	if version >= describeNotFoundVersion {
		err := kafkaerr.New(kerr.GroupIDNotFound, "Group %s not found.", id)
		if found {
			err = kafkaerr.New(kerr.GroupIDNotFound, "Group %s is not a classic group.", id)
		}
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
	return out
}

// handleList lists all groups for a client that may describe the cluster, and otherwise those that it may describe.
func (c *Coordinator) handleList(_ context.Context, req api.Request, r *kmsg.ListGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrListGroupsResponse()
	resp.Groups = []kmsg.ListGroupsResponseGroup{}
	seesAll := req.May(api.Describe, api.Cluster())
	for _, p := range c.Shards() {
		if err := p.Err(); err != nil {
			// A list without the groups of that partition would look complete.
			if resp.ErrorCode = err.Code; err == kerr.NotCoordinator {
				resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
			}
			resp.Groups = []kmsg.ListGroupsResponseGroup{}
			return resp
		}
		for _, s := range p.Slots() {
			if !seesAll && !req.May(api.Describe, api.Group(s.Key)) {
				continue
			}
			one := kmsg.NewListGroupsResponseGroup()
			ok := s.Read(func(m *machine) {
				g := m.summary()
				one.Group, one.GroupType, one.ProtocolType, one.GroupState = g.ID, g.Type, g.ProtocolType, g.State
			})
			if ok && matchesState(r.StatesFilter, one.GroupState) && matchesFilter(r.TypesFilter, one.GroupType) {
				resp.Groups = append(resp.Groups, one)
			}
		}
	}
	sort.Slice(resp.Groups, func(i, j int) bool { return resp.Groups[i].Group < resp.Groups[j].Group })
	return resp
}

// matchesState is matchesFilter for the state of a group. Kafka knows NotReady only as not_ready, although its admin
// client asks for the former. Both match here.
func matchesState(filter []string, state string) bool {
	return matchesFilter(filter, state) || state == streamsgroup.NotReady.String() && matchesFilter(filter, "not_ready")
}

// matchesFilter reports whether filter is empty or contains value, ignoring case.
func matchesFilter(filter []string, value string) bool {
	for _, f := range filter {
		if strings.EqualFold(f, value) {
			return true
		}
	}
	return len(filter) == 0
}
