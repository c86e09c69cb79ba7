package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

func main() {
	var c cluster
	flag.StringVar(&c.gregor, "gregor", "bin/gregor", "the broker's executable")
	flag.StringVar(&c.dir, "dir", "gregor-cluster", "the folder for settings, data and logs")
	flag.StringVar(&c.zooKeeperPort, "zookeeper-port", "", "run ZooKeeper on this port, instead of the built-in quorum")
	ports := flag.String("broker-ports", "9092,9093,9094", "one port for each broker")
	flag.IntVar(&c.consolePort, "console-port", 9308, "the port of the first console; 0 chooses free ones")
	flag.IntVar(&c.registryPort, "registry-port", 8081, "the first port of the schema registry; 0 chooses free ones")
	flag.Parse()
	c.brokerPorts = strings.Split(*ports, ",")

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	signal.Ignore(syscall.SIGPIPE) // Ctrl-C also ends a reader such as tee, and the servers must still be stopped
	err := c.run(ctx)
	interrupted := ctx.Err() != nil
	stop()
	if err != nil && !interrupted {
		fmt.Fprintln(os.Stderr, "make cluster:", err)
		os.Exit(1)
	}
}

type cluster struct {
	gregor, dir   string
	zooKeeperPort string // empty for the built-in quorum
	brokerPorts   []string
	consolePort   int      // of the first broker
	registryPort  int      // of the first broker
	httpPorts     []string // chosen so far; their brokers may not listen yet
}

func address(port string) string { return net.JoinHostPort("127.0.0.1", port) }

func (c *cluster) usesZooKeeper() bool { return c.zooKeeperPort != "" }

// bootstrap returns the addresses of all brokers, with commas.
func (c *cluster) bootstrap() string {
	var addresses []string
	for _, port := range c.brokerPorts {
		addresses = append(addresses, address(port))
	}
	return strings.Join(addresses, ",")
}

func (c *cluster) run(ctx context.Context) error {
	if err := c.followEarlierRun(); err != nil {
		return err
	}
	if err := c.checkPorts(); err != nil {
		return err
	}
	lock, err := c.lockDir()
	if err != nil {
		return err
	}
	defer lock.Close()

	var zooKeeper *server
	if c.usesZooKeeper() {
		if zooKeeper, err = c.startZooKeeper(ctx); err != nil {
			return err
		}
		defer stopAll(zooKeeper)
		if err := await(ctx, []*server{zooKeeper}, (*server).takesSessions); err != nil {
			return err
		}
	}
	var brokers []*server
	defer func() { stopAll(brokers...) }() // before ZooKeeper, so that they can end their sessions
	for i, port := range c.brokerPorts {
		b, err := c.startBroker(i+1, port)
		if err != nil {
			return err
		}
		brokers = append(brokers, b)
	}
	if err := await(ctx, brokers, func(b *server) bool { return c.seesAllBrokers(ctx, b) }); err != nil {
		return err
	}
	c.welcome(zooKeeper, brokers, c.victim(ctx, brokers))
	return supervise(ctx, zooKeeper, brokers)
}

func (c *cluster) checkPorts() error {
	if len(c.brokerPorts) < replicationFactor {
		return fmt.Errorf("BROKER_PORTS=%s: give at least %d ports, such as 19092,19093,19094",
			strings.Join(c.brokerPorts, ","), replicationFactor)
	}
	ports, others := slices.Clone(c.brokerPorts), "BROKER_PORTS=19092,19093,19094"
	if c.usesZooKeeper() {
		ports, others = append(ports, c.zooKeeperPort), others+" ZOOKEEPER_PORT=12181"
	}
	for i, port := range ports {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return fmt.Errorf("%q is not a port; use numbers from 1 to 65535", port)
		}
		if slices.Contains(ports[:i], port) {
			return fmt.Errorf("port %s is given twice; each server needs its own", port)
		}
		listener, err := net.Listen("tcp", address(port))
		if err != nil {
			return fmt.Errorf("port %s is not free (%w); stop the program that uses it, or choose other ports:\n"+
				"  make cluster %s", port, errors.Unwrap(err), others)
		}
		listener.Close()
	}
	return nil
}

// httpAddress chooses where a broker's console or registry listens. A port that is taken is no reason to do without a
// cluster, so another stands in for it.
func (c *cluster) httpAddress(firstPort, id int) (string, error) {
	if wanted := firstPort + id - 1; firstPort != 0 && c.claimPort(wanted) {
		return address(strconv.Itoa(wanted)), nil
	}
	// These lie below the ephemeral range, in which any new connection could take the port before the broker listens.
	const firstSpare, lastSpare = 18300, 18999
	for spare := firstSpare; spare <= lastSpare; spare++ {
		if c.claimPort(spare) {
			return address(strconv.Itoa(spare)), nil
		}
	}
	return "", fmt.Errorf("no port from %d to %d is free; set CONSOLE_PORT and REGISTRY_PORT", firstSpare, lastSpare)
}

// claimPort reports whether a port is free and meant for no other server, and then keeps it from the others.
func (c *cluster) claimPort(number int) bool {
	port := strconv.Itoa(number)
	if slices.Contains(c.brokerPorts, port) || slices.Contains(c.httpPorts, port) {
		return false
	}
	listener, err := net.Listen("tcp", address(port))
	if err != nil {
		return false
	}
	listener.Close()
	c.httpPorts = append(c.httpPorts, port)
	return true
}

// lockDir keeps a second cluster out of the folder. ZooKeeper does not lock its data.
func (c *cluster) lockDir() (*os.File, error) {
	if c.dir == "" {
		return nil, errors.New("CLUSTER_DIR is empty; name a folder for the data")
	}
	if err := os.MkdirAll(c.dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := os.Create(filepath.Join(c.dir, "lock"))
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		lock.Close()
		return nil, fmt.Errorf("another cluster is running in %s (%w); stop it, or set CLUSTER_DIR", c.dir, err)
	}
	return lock, nil
}

func (c *cluster) welcome(zooKeeper *server, brokers []*server, victim *server) {
	fmt.Println()
	for _, s := range append([]*server{zooKeeper}, brokers...) {
		if s != nil {
			fmt.Printf("  %-10s %s  pid %-7d  log %s", s.name, s.address, s.cmd.Process.Pid, s.log)
			if s.console != "" {
				fmt.Print("  console http://", s.console)
			}
			fmt.Println()
		}
	}
	var registries []string
	for _, s := range brokers {
		registries = append(registries, "http://"+s.registry)
	}
	bootstrap := ""
	if c.brokerPorts[0] != "9092" {
		bootstrap = " -b " + brokers[0].address
	}
	fmt.Printf(`
The cluster is ready. New topics get %[4]d replicas, of which %[5]d must be in sync.
Try this in another terminal:

  %[1]s topic create orders -p 6%[2]s
  seq 1000 | %[1]s produce orders%[2]s
  %[1]s cluster status%[2]s
  kill -9 %[3]d; sleep 1
  %[1]s consume orders --to end%[2]s | wc -l
  %[1]s cluster status%[2]s

Applications connect to %[6]s.
Their schema registry is %[9]s.
Open http://%[8]s for the console. That of any broker shows the whole cluster.
Ctrl-C stops everything. The data stays in %[7]s; remove it to start afresh.
`, c.gregor, bootstrap, victim.cmd.Process.Pid, replicationFactor, minISR, c.bootstrap(), c.dir,
		brokers[0].console, strings.Join(registries, ","))
}

// supervise reports brokers that end, and leaves them down: seeing the cluster cope is the point of killing one.
func supervise(ctx context.Context, zooKeeper *server, brokers []*server) error {
	ended := make(chan *server, len(brokers))
	for _, b := range brokers {
		go func() {
			<-b.done
			ended <- b
		}()
	}
	var zooKeeperEnded <-chan struct{}
	if zooKeeper != nil {
		zooKeeperEnded = zooKeeper.done
	}
	for {
		select {
		case b := <-ended:
			fmt.Printf("\n%s has ended (%v). To start it again, run this in another terminal:\n\n  %s\n",
				b.name, b.cmd.ProcessState, commandLine(b.cmd.Args))
		case <-zooKeeperEnded:
			return zooKeeper.failure("has ended")
		case <-ctx.Done():
			fmt.Println("\nStopping the cluster.")
			return nil
		}
	}
}

// commandLine quotes the arguments that a shell would split or expand, such as a CLUSTER_DIR with a space.
func commandLine(args []string) string {
	plain, words := regexp.MustCompile(`^[\w./:-]+$`), slices.Clone(args)
	for i, word := range words {
		if !plain.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
