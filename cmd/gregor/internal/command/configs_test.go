package command_test

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/configs"
)

func TestConfigsSetAndShow(t *testing.T) {
	b := clitest.StartBroker(t, "log.retention.ms=1000000")
	b.CreateTopic("orders", 1)
	command := b.Command(configs.Command)
	command.Previews("set", "log.retention.ms=2000000")
	command.Prints("log.retention.ms static 1000000", "show")
	command.Prints("log.retention.ms 1000000 2000000", "set", "log.retention.ms=2000000")
	command.Output("set", "log.retention.ms=3000000", "--broker", "0")
	command.Prints("VALUE\nretention.ms broker 3000000\n", "show", "retention.ms", "-t", "orders")
	command.Output("set", "--unset", "log.retention.ms", "--broker", "0")
	command.Prints("log.retention.ms cluster 2000000", "show")

	command.Fails("did you mean log.retention.ms?", "set", "log.retention.sm=1")
	command.Fails("did you mean log.retention.ms?", "show", "log.retention.sm")
	command.Fails("add --topic", "set", "retention.ms=-1")
	command.Fails("did you mean retention.ms?", "set", "--unset", "retention.sm", "-t", "orders")
	command.Fails("soon", "set", "log.retention.ms=soon", "--dry-run")
	command.Fails("is empty", "set", "log.retention.ms=1", "--topic", "")
	command.Fails("both set and unset", "set", "a=1", "--unset", "a")
	command.Fails("nothing to set", "set")
	command.Prints("log.retention.bytes -1 1073741824", "set", "log.retention.bytes=1GiB")
	command.Fails("minutes or months", "set", "log.retention.ms=6M")
	command.Fails("broker 7 is not running", "show", "--broker", "7")
	command.Prints(`"new":"(hidden)"`, "set", "plugin.token=secret", "--dry-run", "--format", "json")
}

func TestConfigsCheck(t *testing.T) {
	command := clitest.Command{T: t, Build: configs.Command}
	command.Prints("is valid", "check", "--strict", clitest.WriteFile(t, "\ufeffnum.partitions=3\r\nnum.io.threads=8"))
	typo := clitest.WriteFile(t, "num.partitons=3")
	command.Prints("num.partitions", "check", typo)
	command.Fails("0 errors and 1 warning", "check", typo, "--strict")
	command.Fails("1 error", "check", typo+".missing")

	stdout, _, err := command.Run("check", clitest.WriteFile(t, "num.partitions=0\nnode.id=x"), "--format", "json")
	var got struct {
		Valid  bool
		Errors []string
	}
	clitest.Check(t, json.Unmarshal([]byte(stdout), &got))
	if err == nil || got.Valid || len(got.Errors) != 2 || !strings.Contains(stdout, "line 2") {
		t.Errorf("want two errors with their lines, got %s, %v", stdout, err)
	}
}

func TestConfigsGroup(t *testing.T) {
	const limit = "share.delivery.count.limit"
	command := clitest.StartBroker(t).Command(configs.Command)
	command.Prints(limit+" 5 3\nChanged 1 setting of group \"workers\"", "set", "-g", "workers", limit+"=3")
	command.Prints("VALUE\n"+limit+" group 3\n", "show", "-g", "workers")
	command.Fails("range 2 to 10", "set", "-g", "workers", limit+"=11")
	command.Fails("did you mean "+limit+"?", "set", "-g", "workers", "share.delivery.count.limt=3")
	command.Output("set", "-g", "workers", "--unset", limit)
	command.Prints(limit+" default 5", "show", "-g", "workers", limit)
}
