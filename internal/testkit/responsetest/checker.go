package responsetest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxExamples is how many breaches of each rule are described.
const maxExamples = 5

// ErrUntrue is the error of a cluster whose responses have broken a rule.
var ErrUntrue = errors.New("untrue responses")

// Checker checks the responses of one cluster. Its methods may be called from any goroutine.
type Checker struct {
	logf func(format string, args ...any)

	mu        sync.Mutex
	now       tick
	forgotten tick // requests up to here belong to a history that has ended
	topics    map[string]*topic
	names     map[topicID]string
	compacted map[string]bool  // by the name in CreateTopics
	minISR    map[string]int   // the same
	separated map[int32]moment // since when
	stalled   map[int32]moment // since when
	damaged   map[replicaName]bool
	// hasTransactions says that a client has sent a transactional batch, and forgotTransactions that Forget has dropped
	// to which partitions. Such a transaction may still be open.
	hasTransactions, forgotTransactions bool

	responses int
	breaches  map[Rule]int
	examples  map[Rule][]string
}

// replicaName names a replica by its node and its directory, such as "orders-0".
type replicaName struct {
	node      int32
	partition string
}

// tick orders requests and responses. A clock cannot, because virtual time stands still between many of them.
type tick int64

type moment struct {
	tick tick
	time time.Time
}

// exchange is a request on its way.
type exchange struct {
	conn   *conn
	req    kmsg.Request
	sent   tick
	sentAt time.Time
	// horizon is the moment up to which the node must know what clients were told. It is when the request was sent,
	// unless the node was separated before.
	horizon moment
	// metadataHorizon is the same for what Metadata shows, which a stalled node may lack too.
	metadataHorizon time.Time
}

// New returns a checker that knows nothing yet. It logs the first breaches of each rule when they happen.
func New(logf func(format string, args ...any)) *Checker {
	c := &Checker{
		logf: logf, compacted: map[string]bool{}, separated: map[int32]moment{}, stalled: map[int32]moment{},
		minISR: map[string]int{}, damaged: map[replicaName]bool{}, breaches: map[Rule]int{}, examples: map[Rule][]string{},
	}
	c.Forget()
	return c
}

// Forget drops all that clients have been told, because the cluster has gone back to an earlier state. Responses to
// requests that are in flight are not checked. If there were transactions, any stable end may be held back from now on.
func (c *Checker) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics, c.names, c.forgotten = map[string]*topic{}, map[topicID]string{}, c.now
	c.forgotTransactions = c.hasTransactions
}

// Separate declares that nodes may not hear from their cluster. A leader cannot know at once that it was replaced, so
// until Rejoin they need not know what clients are told from now on. They are still held to everything else.
func (c *Checker) Separate(nodes ...int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now++
	for _, node := range nodes {
		if _, already := c.separated[node]; !already {
			c.separated[node] = moment{c.now, time.Now()}
		}
	}
}

// Stall declares that the disk of a node may hang. As in Kafka, a broker creates its replicas before it takes the
// controller's next request, so until Rejoin its Metadata need not show the changes from now on.
func (c *Checker) Stall(node int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now++
	if _, already := c.stalled[node]; !already {
		c.stalled[node] = moment{c.now, time.Now()}
	}
}

// Abandon declares that all other nodes stop. If a node has stalled, it then counts as separated since that moment: it
// can send its clients nowhere and serves them itself, although it may have missed an election.
func (c *Checker) Abandon(node int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	since, isStalled := c.stalled[node]
	if earlier, isSeparated := c.separated[node]; isStalled && (!isSeparated || since.tick < earlier.tick) {
		c.separated[node] = since
	}
}

// Damage declares that a node has wrong bytes in a segment of a partition, such as "orders-0". That is no passing
// trouble, so until Repair its fetches of that partition may fail with CORRUPT_MESSAGE, as in Kafka.
func (c *Checker) Damage(node int32, partition string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.damaged[replicaName{node, partition}] = true
}

// Repair declares that all damage has been repaired.
func (c *Checker) Repair() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.damaged)
}

// Rejoin declares that all nodes have caught up with their cluster.
func (c *Checker) Rejoin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.separated)
	clear(c.stalled)
}

// Responses returns how many responses were checked.
func (c *Checker) Responses() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.responses
}

// Err returns nil, or an ErrUntrue with the number and the first examples of the breaches of each rule.
func (c *Checker) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.breaches) == 0 {
		return nil
	}
	var text strings.Builder
	for _, rule := range slices.Sorted(maps.Keys(c.breaches)) {
		fmt.Fprintf(&text, "\n%d breaches of %q:\n\t%s", c.breaches[rule], rule, strings.Join(c.examples[rule], "\n\t"))
	}
	return fmt.Errorf("%w among %d:%s", ErrUntrue, c.responses, &text)
}

func (c *Checker) breach(rule Rule, example string) {
	c.breaches[rule]++
	if len(c.examples[rule]) < maxExamples && !slices.Contains(c.examples[rule], example) {
		c.examples[rule] = append(c.examples[rule], example)
		c.logf("breach of %q: %s", rule, example)
	}
}

// describe says what a response has told about a topic or a partition.
func (x *exchange) describe(subject any, format string, args ...any) string {
	return fmt.Sprintf("%s v%d of %v from node %d: %s", kmsg.NameForKey(x.req.Key()), x.req.GetVersion(), subject,
		x.conn.node, fmt.Sprintf(format, args...))
}

// request notes a request before it is sent. What it asks for may happen although no response arrives.
func (c *Checker) request(from *conn, req kmsg.Request) *exchange {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now++
	x := &exchange{conn: from, req: req, sent: c.now, sentAt: time.Now()}
	x.horizon = moment{x.sent, x.sentAt}
	if since, ok := c.separated[from.node]; ok {
		x.horizon = since
	}
	x.metadataHorizon = x.horizon.time
	if since, ok := c.stalled[from.node]; ok && since.time.Before(x.metadataHorizon) {
		x.metadataHorizon = since.time
	}
	switch req := req.(type) {
	case *kmsg.SASLHandshakeRequest:
		from.loggedIn = true
	case *kmsg.CreateTopicsRequest:
		c.noteCreation(req)
	case *kmsg.DeleteTopicsRequest:
		c.noteDeletion(req)
	case *kmsg.ProduceRequest:
		c.noteWrites(x, req)
	case *kmsg.OffsetCommitRequest:
		c.noteCommits(x, req)
	case *kmsg.TxnOffsetCommitRequest:
		c.noteTransactionalCommits(x, req)
	case *kmsg.DeleteGroupsRequest:
		c.forgetGroups(req.Groups...)
	case *kmsg.OffsetDeleteRequest:
		c.forgetGroups(req.Group)
	}
	return x
}

// response checks a response before the client gets it.
func (c *Checker) response(x *exchange, resp kmsg.Response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now++
	c.responses++
	switch resp := resp.(type) {
	case *kmsg.ProduceResponse:
		c.checkProduce(x, resp)
	case *kmsg.FetchResponse:
		c.checkFetch(x, resp)
	case *kmsg.ListOffsetsResponse:
		c.checkListOffsets(x, resp)
	case *kmsg.OffsetForLeaderEpochResponse:
		c.checkEpochEnds(x, resp)
	case *kmsg.MetadataResponse:
		c.checkMetadata(x, resp)
	case *kmsg.OffsetCommitResponse:
		c.acknowledgeCommits(x, resp)
	case *kmsg.OffsetFetchResponse:
		c.checkOffsetFetch(x, resp)
	}
}
