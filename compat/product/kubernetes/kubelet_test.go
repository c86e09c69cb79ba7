package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/compat/harness"
)

// cluster is a control plane with a stand-in for the kubelet, the name server and the load balancers.
type cluster struct {
	*controlPlane
	binary  string
	running sync.WaitGroup
	full    atomic.Bool // new pods stay pending

	mu     sync.Mutex
	pods   []*pod              // all that there have been, oldest first
	routes map[string][]string // from NAME:PORT to the IP:PORT of pods
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{controlPlane: startControlPlane(t, false), binary: harness.Binary(t)}
	c.dial = c.dialEndpoint
	c.apply("/api/v1/nodes/machine", "{apiVersion: v1, kind: Node, metadata: {name: machine}}")
	c.createNamespace()
	must(t, os.Mkdir(filepath.Join(c.dir, "dns"), 0o755))
	c.running.Go(func() {
		for ticks := time.Tick(tick); t.Context().Err() == nil; <-ticks {
			c.report(errors.Join(c.syncPods(), c.syncNames()))
		}
	})
	t.Cleanup(func() {
		c.running.Wait()
		for _, p := range c.pods[max(len(c.pods)-6, 0):] {
			if t.Failed() {
				t.Logf("%s at %s:\n%s", p.Metadata.Name, p.ip, tail(filepath.Join(p.dir, "log")))
			}
		}
	})
	return c
}

// report fails the test from any goroutine, unless it is over.
func (c *controlPlane) report(err error) {
	if err != nil && c.t.Context().Err() == nil && !c.t.Failed() {
		c.t.Error(err)
	}
}

// syncPods starts new pods, each with an address that was never used, and stops deleted ones.
func (c *cluster) syncPods() error {
	var list struct{ Items []podObject }
	if err := c.call("GET", core("pods"), "", &list); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, object := range list.Items {
		i := slices.IndexFunc(c.pods, func(p *pod) bool { return p.Metadata.UID == object.Metadata.UID })
		if i < 0 && c.full.Load() {
			continue
		} else if i < 0 {
			i = len(c.pods)
			p := &pod{podObject: object, cluster: c, ip: fmt.Sprint("10.88.1.", i+1), netns: fmt.Sprint("pod", i)}
			p.dir = filepath.Join(c.dir, p.netns)
			var deleted context.Context
			deleted, p.stop = context.WithCancel(c.t.Context())
			c.pods = append(c.pods, p)
			c.running.Go(func() { c.report(p.run(deleted)) })
		}
		if object.Metadata.DeletionTimestamp != "" {
			c.pods[i].stop()
		}
	}
	return nil
}

// started returns how many pods there have been.
func (c *cluster) started() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.pods)
}

// pod returns the newest pod of that name.
func (c *cluster) pod(name string) *pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range slices.Backward(c.pods) {
		if p.Metadata.Name == name {
			return p
		}
	}
	c.t.Fatalf("there is no pod %s", name)
	return nil
}

// hostAnnotation gives a load balancer its name, as the annotations of DNS operators do.
const hostAnnotation = "example.test/hostname"

// syncNames publishes the endpoints that Kubernetes has marked as ready, to the pods and to the test's clients.
func (c *cluster) syncNames() error {
	type port struct {
		Name string
		Port int
	}
	var services struct {
		Items []struct {
			Metadata metadata
			Spec     struct{ Ports []port }
		}
	}
	var endpoints struct {
		Items []struct {
			Metadata  metadata
			Ports     []port
			Endpoints []struct {
				Addresses  []string
				Hostname   string
				Conditions struct{ Ready bool }
			}
		}
	}
	if err := errors.Join(c.call("GET", core("services"), "", &services),
		c.call("GET", grouped("discovery.k8s.io/v1", "endpointslices"), "", &endpoints)); err != nil {
		return err
	}
	routes, hosts := map[string][]string{}, map[string]bool{"127.0.0.1 localhost\n": true}
	for _, service := range services.Items {
		domain := service.Metadata.Name + "." + namespace + ".svc.cluster.local"
		publish := func(name, ip string, targets []port) {
			hosts[ip+" "+name+"\n"] = true
			for _, p := range service.Spec.Ports {
				target := targets[slices.IndexFunc(targets, func(t port) bool { return t.Name == p.Name })]
				from := fmt.Sprint(name, ":", p.Port)
				routes[from] = append(routes[from], fmt.Sprint(ip, ":", target.Port))
			}
		}
		for _, slice := range endpoints.Items {
			// A pod that lacks a named port, as during an upgrade that adds one, is listed without it.
			if slice.Metadata.Labels["kubernetes.io/service-name"] != service.Metadata.Name ||
				len(slice.Ports) < len(service.Spec.Ports) {
				continue
			}
			for _, e := range slice.Endpoints {
				if !e.Conditions.Ready {
					continue
				}
				publish(domain, e.Addresses[0], slice.Ports)
				if e.Hostname != "" {
					publish(e.Hostname+"."+domain, e.Addresses[0], slice.Ports)
				}
				if name := service.Metadata.Annotations[hostAnnotation]; name != "" {
					publish(name, e.Addresses[0], slice.Ports)
				}
			}
		}
	}
	c.mu.Lock()
	c.routes = routes
	c.mu.Unlock()
	file, text := filepath.Join(c.dir, "dns", "hosts"), strings.Join(slices.Sorted(maps.Keys(hosts)), "")
	return errors.Join(os.WriteFile(file+".new", []byte(text), 0o644), os.Rename(file+".new", file))
}

// dialEndpoint connects to a Service or a pod by its name.
func (c *cluster) dialEndpoint(ctx context.Context, network, address string) (conn net.Conn, err error) {
	c.mu.Lock()
	targets := c.routes[address]
	c.mu.Unlock()
	err = &net.OpError{Op: "dial", Net: network, Err: &net.DNSError{Name: address, Err: "no endpoints", IsTemporary: true}}
	for _, target := range targets {
		if conn, err = (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, target); err == nil {
			break
		}
	}
	return conn, err
}
