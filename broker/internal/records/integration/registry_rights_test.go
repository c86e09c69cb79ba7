package integration_test

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

func allow(admin *kafkatest.Client, user, topic string, ops ...kmsg.ACLOperation) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, op := range ops {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	wantCode(admin.T, kafkatest.Do[*kmsg.CreateACLsResponse](admin, 2, req).Results[0].ErrorCode, nil)
}

// The requests go to a broker that does not lead, so that they pass its cache and are forwarded.
func TestTopicACLsApply(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := webtest.NewSecurity(t, "admin", "writer", "owner")
		keys := s.Settings[slices.Index(s.Settings, "listener.name.http.ssl.keystore.location")+1]
		q := brokertest.NewCluster(t, 3, append(s.Settings, "security.inter.broker.protocol", "SASL_PLAINTEXT",
			"gregor.registry.listener", "https://127.0.0.1:0", "listener.name.registry.ssl.keystore.location", keys)...)
		var log kafkatest.LogBuffer
		for i := range q.Configs {
			q.Configs[i].Logger = slog.New(slog.NewTextHandler(&log, nil))
		}
		q.StartAll()
		b := q.Controller()
		c, admin := s.For(b), b.DialAs("admin")
		c.URL = "https://" + b.RegistryAddr()
		topic := kafkatest.NewTopic("_schemas", -1, -1, "cleanup.policy", "compact")
		topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{(b.NodeID() + 1) % 3}}}
		wantCode(t, kafkatest.Do[*kmsg.CreateTopicsResponse](admin, 5, kafkatest.CreateTopicsRequest(topic)).Topics[0].ErrorCode, nil)
		allow(admin, "writer", "t", api.Write)
		allow(admin, "owner", "t", api.Write, api.Delete, api.AlterConfigs)
		waittest.For(t, func() bool { return c.As("owner").Get("/config/t").Status == 404 })

		play(c, "GET /subjects -> 401")
		play(c.WithPassword("nobody", "wrong"), "GET /schemas/types -> 401")
		play(c.As("admin"), `POST /subjects/secret-value/versions {$A} -> 200
		POST /subjects/:.hidden:secret/versions {$A} -> 200
		GET /schemas/ids/1 -> 200`)
		c.As("writer").Get("/schemas/ids/1").Want(403).Without("secret")
		play(c.As("writer"), `
		GET /subjects -> 200 []
		GET /schemas -> 200 []
		GET /contexts -> 200 ["."]
		GET /config -> 200
		GET /config/secret-value -> 40301
		GET /mode/secret-value -> 40301
		GET /subjects/missing/versions -> 40301
		GET /subjects/secret-value/versions/1 -> 40301
		POST /subjects/secret-value {$A} -> 40301
		POST /compatibility/subjects/secret-value/versions {$A} -> 40301
		POST /subjects/secret-value/versions {$A} -> 40301 WRITE
		POST /subjects/t-key/versions {$USER,"references":[{"name":"R","subject":"secret-value","version":1}]} -> 40301
		POST /subjects/t-value/versions {$A} -> 200 "id":1
		GET /schemas/ids/1?subject=secret-value -> 200 "subject":"t-value"
		GET /schemas/ids/1/subjects -> 200 ["t-value"]
		PUT /config/t-value {"compatibility":"BACKWARD"} -> 200
		GET /config/t-value -> 40408
		PUT /config/t-value {"compatibility":"NONE"} -> 40301 ALTER_CONFIGS
		DELETE /config/t-value -> 40301
		PUT /mode/t-value {"mode":"READONLY"} -> 40301
		DELETE /subjects/t-value/versions/1 -> 40301 DELETE`)
		play(c.As("owner"), `
		PUT /config/t-value {"compatibility":"NONE"} -> 200
		PUT /config {"compatibility":"NONE"} -> 40301
		PUT /mode/:.x: {"mode":"READONLY"} -> 40301
		PUT /mode/t-key {"mode":"IMPORT"} -> 200
		POST /subjects/t-key/versions {$B,"id":2147483647} -> 40301 cluster
		DELETE /subjects/t-value -> 200`)
		play(c.As("writer"), "POST /subjects/:.new:t/versions {$A} -> 40301 cluster")
		play(c.As("admin"), `PUT /config/:.new: {"compatibility":"FULL"} -> 200
		POST /subjects/t/versions {$USER,"references":[{"name":"R","subject":"secret-value","version":1}]} -> 200`)
		play(c.As("writer"), `POST /subjects/:.new:t/versions {$A} -> 200
		POST /compatibility/subjects/t/versions?verbose=true {$B} -> 200 false & cannot read`)
		checkRightsToReferences(c, s.For(b))
		wantText(t, log.String(), `change="delete subject" subject=t-value versions=[1]`)
	})
}

func checkRightsToReferences(c, console *webtest.Client) {
	to := func(subject, version string) string {
		return `"references":[{"name":"R","subject":"` + subject + `","version":` + version + `}]`
	}
	play(c.As("admin"), `POST /subjects/base/versions {$AB} -> 200 "id":3
		POST /subjects/base/versions {$B} -> 200 "id":4
		POST /subjects/:.new:base/versions {$B} -> 200
		POST /subjects/middle/versions {$USER,`+to("base", "1")+`} -> 200`)
	top := `{"schema":"[\"User\"]","references":[{"name":"User","subject":"middle","version":1}]}`
	play(c.As("writer"), `POST /subjects/t-value/versions `+top+` -> 40301
		GET /subjects/base/versions/1 -> 40301`)
	play(c.As("admin"), `POST /subjects/t-value/versions `+top+` -> 200`)
	play(c.As("writer"), `POST /subjects/t-value/versions `+top+` -> 200
		GET /subjects/middle/versions/1 -> 200
		GET /subjects/base/versions/1?deleted=true -> 200 $AB
		GET /schemas/ids/3 -> 200 $AB
		POST /subjects/base {$AB} -> 200
		POST /subjects/base {$B} -> 40403
		POST /subjects/base {"metadata":{}} -> 42201
		GET /schemas/ids/4 -> 40301
		GET /subjects/base/versions -> 40301
		GET /subjects/base/versions/2 -> 40301
		GET /subjects/base/versions/latest -> 40301
		POST /subjects/t/versions {$USER,`+to("base", "2")+`} -> 40301
		POST /subjects/t/versions {$USER,`+to("base", "-1")+`} -> 40301
		POST /subjects/:.new:t/versions {$USER,`+to("base", "1")+`} -> 40301`)
	console.As("writer").Get("/api/v1/schemas/base?version=1").Want(200).Without("BACKWARD")
	console.As("writer").Get("/schemas/base?version=1").Want(200).Without("Compatibility")
	console.As("writer").Get("/api/v1/schemas/base?version=2").Want(403)
	play(c.As("owner"), `DELETE /subjects/t-value -> 200
		GET /schemas/ids/3 -> 200
		DELETE /subjects/t-value?permanent=true -> 200
		GET /schemas/ids/3 -> 40301`)
}

func TestAnOpenAddressNeedsTLS(t *testing.T) {
	_, err := broker.New(broker.Config{Settings: map[string]string{"log.dirs": t.TempDir(), "gregor.registry.listener": ":8081"}})
	if err == nil {
		t.Fatal("the settings were accepted")
	}
	wantText(t, err.Error(), "gregor.registry.listener=https://")
}
