// Package moves takes the application of package apptest through the paths of the inventory, with the real binary and
// the commands that the manual gives. The long tests add a mirror of Apache Kafka, an upgrade from the last release,
// and two minutes of faults under load. The simulation runs the same application through many more faults.
//
// docs/design/application-test.md lists the moves. The upgrades from 0.7 and 0.8 go node by node, and back. Those from
// 0.3 to 0.6 stop all nodes.
package moves
