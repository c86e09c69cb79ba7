package access

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
)

// DescribeAcls, CreateAcls and DeleteAcls (keys 29 to 31), versions 0 to 3. They get SECURITY_DISABLED, so that tools
// report a missing authorizer and not a broker that is too old.

func handleDescribeACLs(context.Context, api.Request, *kmsg.DescribeACLsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeACLsResponse()
	err := kafkaerr.New(kerr.SecurityDisabled, "No Authorizer is configured on the broker")
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	return resp
}

func handleCreateACLs(_ context.Context, _ api.Request, r *kmsg.CreateACLsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreateACLsResponse()
	resp.Results = make([]kmsg.CreateACLsResponseResult, len(r.Creations))
	err := kafkaerr.New(kerr.SecurityDisabled, "No Authorizer is configured.")
	code, text := kafkaerr.Code(err), kafkaerr.Message(err)
	for i := range resp.Results {
		resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = code, text
	}
	return resp
}

func handleDeleteACLs(_ context.Context, _ api.Request, r *kmsg.DeleteACLsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteACLsResponse()
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(r.Filters))
	err := kafkaerr.New(kerr.SecurityDisabled, "No Authorizer is configured.")
	code, text := kafkaerr.Code(err), kafkaerr.Message(err)
	for i := range resp.Results {
		resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = code, text
	}
	return resp
}
