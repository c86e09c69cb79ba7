package main

import (
	"strings"
	"testing"
)

func TestRenewalOfPasswordsCanBeRepeatedAfterALostResponse(t *testing.T) {
	sh := newShell(t)
	sh.input(`pä"ss\ admin`).expect(0, "security init secure --password-file -")
	flags := sh.serve()
	old := strings.Replace(sh.read("secure/admin.properties"), "localhost:9093", strings.Fields(flags)[3], 1)
	sh.write("old.properties", old)
	sh.write("secure/admin.properties", old)
	sh.expect(0, "security renew secure --passwords", "renewed secure/admin.kcat.conf", "in effect")
	sh.expect(1, "topic list -F old.properties")

	sh.write("secure/admin.password.next", "third")
	sh.expect(0, "user add admin --replace --password-file secure/admin.password.next"+flags)
	sh.expect(0, "security renew secure --passwords", "in effect")
	sh.expect(0, "topic list"+flags)

	sh.write("secure/admin.password", "another")
	sh.expect(1, "security renew secure --passwords", "write the current password into both")
	sh.write("secure/admin.password", "third")
	sh.expect(0, "security renew secure --passwords", "in effect")
}

func TestRenewalOfTheAuthorityKeepsTheFilesUsable(t *testing.T) {
	sh := newShell(t)
	const create = "security init secure --broker 1=a --broker 2=b --broker 3=c"
	sh.expect(0, create)
	old := sh.read("secure/ca.pem")
	for _, step := range []string{"Step 1", "Step 2", "Step 3"} {
		sh.expect(0, "security renew secure --authority", step)
		sh.expect(0, "security renew secure")
		if trusted := strings.Contains(sh.read("secure/broker-2/ca.pem"), old); trusted != (step != "Step 3") {
			t.Errorf("%s: the old authority is trusted: %v", step, trusted)
		}
	}
	sh.expect(0, create) // which verifies every certificate
}

func TestGrowingNeedsTheBrokersOwnID(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure --data-dir data")
	sh.write("data/meta.properties", "version=0\nbroker.id=0\n")
	sh.expect(1, "security init secure --data-dir data --broker 1=a --broker 2=b --broker 3=c", "--broker 0=HOST")
	sh.expect(0, "security init secure --data-dir data --broker 0=a --broker 2=b --broker 3=c")
}

func TestSecurityCommandsSayWhatEachMachineNeeds(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure --data-dir data --broker 1=a --broker 2=b --broker 3=b:9094",
		"Brokers 2 and 3 have the same host and data directory")
	sh.expect(0, "security renew secure", "Copy each broker.pem to its machine")
	sh.expect(1, "security renew secure/broker-1", "name the directory that you gave to init")
	sh.expect(0, "security renew secure --passwords", "Copy the new password")
}

func TestNewNodesGetTheSettingsOfTheUser(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	sh.write("secure/server.properties", sh.read("secure/server.properties")+
		"log.retention.hours=-1\nbroker.rack=a\nsuper.users=User:admin;User:ops\ngregor.metrics.listener=:9404\n")
	const grow = "security init secure --data-dir gregor-data --broker 0=a --broker 1=b --broker 2=c"
	sh.expect(0, grow, "log.retention.hours", "Broker 1 may need its own broker.rack;")
	sh.expect(0, grow+" --broker 3=d")
	for _, id := range []string{"0", "1", "3"} {
		text := sh.read("secure/broker-" + id + "/server.properties")
		for line, want := range map[string]bool{
			"log.retention.hours=-1": true, "gregor.metrics.listener=:9404": true, "broker.rack=a": id == "0",
			"super.users=User:admin;User:ops;User:broker": true, "super.users=User:admin;User:broker": false,
		} {
			if strings.Contains(text, "\n"+line+"\n") != want {
				t.Errorf("broker %s should have %s: %v\n%s", id, line, want, text)
			}
		}
	}
	sh.expect(0, "security renew secure --passwords", "Step 1 of 2")
}
