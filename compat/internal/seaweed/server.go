package seaweed

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Bucket is the bucket that every Server has.
const Bucket = "gregor"

const startTimeout = 2 * time.Minute

// Server is a running SeaweedFS.
type Server struct {
	Addr                 string // host:port of S3, without TLS
	AccessKey, SecretKey string
	// A second pair with the same rights.
	NextAccessKey, NextSecretKey string

	cmd     *exec.Cmd
	exited  chan struct{}
	sockets []string // which it creates outside its directory
}

// Start runs the program weed with its data in dir, which must exist, and waits until the bucket takes writes.
func Start(ctx context.Context, weed, dir string) (*Server, error) {
	ports, err := freePorts(8)
	if err != nil {
		return nil, err
	}
	s := &Server{Addr: "127.0.0.1:" + ports[0], AccessKey: rand.Text(), SecretKey: rand.Text(), exited: make(chan struct{})}
	s.NextAccessKey, s.NextSecretKey = rand.Text(), rand.Text()
	users := fmt.Sprintf(`{"identities": [{"name": "gregor", "credentials": [{"accessKey": %q, "secretKey": %q},
		{"accessKey": %q, "secretKey": %q}],
		"actions": ["Admin", "Read", "List", "Write"]}]}`, s.AccessKey, s.SecretKey, s.NextAccessKey, s.NextSecretKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(users), 0o600); err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(dir, "weed.log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	s.cmd = exec.Command(weed, "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=200", "-volume.minFreeSpace=100MiB",
		"-filer", "-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock",
		"-s3.port.iceberg=0", "-master.peers=none")
	for i, part := range []string{"s3", "filer", "master", "volume"} {
		s.cmd.Args = append(s.cmd.Args, "-"+part+".port="+ports[i], "-"+part+".port.grpc="+ports[4+i])
		s.sockets = append(s.sockets, "/tmp/seaweedfs-"+part+"-grpc-"+ports[4+i]+".sock")
	}
	s.cmd.Dir, s.cmd.Stdout, s.cmd.Stderr = dir, log, log
	// By default, the first write waits for seven volumes, which a new master takes 15 seconds to create.
	s.cmd.Env = []string{"HOME=" + dir, "WEED_MASTER_VOLUME_GROWTH_COPY_1=1"}
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = s.cmd.Wait() // it only ever ends by a signal or a failure, which its log explains
		close(s.exited)
	}()
	if err := s.awaitBucket(ctx, "127.0.0.1:"+ports[1]); err != nil {
		s.Stop()
		text, _ := os.ReadFile(log.Name())
		return nil, fmt.Errorf("SeaweedFS did not start: %w\n%s", err, text)
	}
	return s, nil
}

// awaitBucket creates the bucket by writing a file through the filer, which needs no signature.
func (s *Server) awaitBucket(ctx context.Context, filer string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := expect(ctx, http.MethodPut, "http://"+filer+"/buckets/"+Bucket+"/ready", "ready", http.StatusCreated)
		if err == nil {
			err = expect(ctx, http.MethodGet, "http://"+s.Addr+"/"+Bucket+"/ready", "", http.StatusForbidden)
		}
		if err == nil {
			return nil
		}
		select {
		case <-s.exited:
			return fmt.Errorf("it ended with %s", s.cmd.ProcessState)
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func expect(ctx context.Context, method, url, body string, status int) error {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != status {
		return fmt.Errorf("%s %s: %s", method, url, resp.Status)
	}
	return nil
}

// freePorts chooses below the ephemeral range and that of the brokers, because the server binds some ports only seconds
// after its start.
func freePorts(n int) (ports []string, err error) {
	for range 1000 {
		port := strconv.Itoa(12000 + mathrand.IntN(7000))
		var l net.Listener
		if l, err = net.Listen("tcp", "127.0.0.1:"+port); err != nil {
			continue
		}
		defer l.Close()
		if ports = append(ports, port); len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("no free ports for SeaweedFS: %w", err)
}

// Stop kills the server and waits for its end.
func (s *Server) Stop() {
	_ = s.cmd.Process.Kill() // it may have ended already
	<-s.exited
	for _, socket := range s.sockets {
		_ = os.Remove(socket) // missing after a failed start
	}
}

// Env returns the variables that give a broker the server's credentials, and no others.
func (s *Server) Env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey, "AWS_SESSION_TOKEN=",
		"AWS_EC2_METADATA_DISABLED=true"}
}

// URL returns gregor.remote.url for a prefix of the bucket, at the address of a Server or a Proxy.
func URL(addr, prefix string) string {
	return "s3://" + Bucket + "/" + prefix + "?endpoint=http://" + addr + "&region=us-east-1"
}
