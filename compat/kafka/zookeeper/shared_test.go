package zookeeper

import (
	"testing"

	"gregor/compat/peer"
)

// TestCluster runs the scenarios that do not disturb ZooKeeper on one server, each below a path of its own.
func TestCluster(t *testing.T) {
	t.Parallel()
	server := peer.ZooKeeper(t)
	for name, test := range map[string]func(t *testing.T, zk string){
		"Beside":                  testBeside,
		"MoveToQuorumAndBack":     testMoveToQuorumAndBack,
		"Takeover":                testTakeover,
		"InterBrokerListener":     testInterBrokerListener,
		"Two":                     testTwo,
		"OldConsumersOnZooKeeper": testOldConsumersOnZooKeeper,
		"ToolsOnZooKeeper":        testToolsOnZooKeeper,
		"MoveMetadata":            testMoveMetadata,
		"Replaced":                testReplaced,
		"ConcurrentConfigUpdates": testConcurrentConfigUpdates,
		"StartIDTaken":            idTaken,
		"StartOwnSession":         ownSession,
		"StartGeneratedID":        generatedID,
		"StartAnotherCluster":     anotherCluster,
		"StartForgetful":          forgetful,
		"StartReadyLine":          readyLine,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, server+"/"+name)
		})
	}
}
