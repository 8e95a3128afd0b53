package krafttest

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestRecordsSurviveTheDeathOfTheirLeader(t *testing.T) {
	cluster := Start(t, Topic("orders", 1), Schema("orders-value", "testdata/order.avsc"))
	produce := func(value string) {
		command := exec.Command(binary(), "produce", "orders", "--dir", cluster.Dir)
		command.Stdin = strings.NewReader(value)
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s", output)
		}
	}
	produce("one\n")
	cluster.Kill(Leader("orders/0"))
	produce("two\n")
	cluster.Wait("orders")
	cluster.Kill(Controller(), Node(1))
	read := cluster.read("orders")
	if read != "one\ntwo\n" {
		t.Fatalf("read %q", read)
	}
	response, err := http.Get(cluster.SchemaRegistry + "/subjects")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if subjects, err := io.ReadAll(response.Body); err != nil || string(subjects) != `["orders-value"]` {
		t.Fatal(string(subjects), err)
	}
}

func TestAProducerSurvivesErrorsAndASlowNetwork(t *testing.T) {
	cluster := Start(t, Topic("orders", 1))
	cluster.Cut(Node(2), Node(3))
	cluster.Heal()
	cluster.Slow(1, 50*time.Millisecond)
	cluster.Answer("produce", "orders/0", "NOT_LEADER_OR_FOLLOWER", 2)
	command := exec.Command(binary(), "produce", "orders", "--dir", cluster.Dir)
	command.Stdin = strings.NewReader("one\n")
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s", output)
	}
	if read := cluster.read("orders"); read != "one\n" {
		t.Fatalf("read %q", read)
	}
}

func TestOptionsDescribeTheCluster(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("a", 3), Config("log.flush", "before-ack"))
	if len(cluster.Brokers) != 1 || !strings.Contains(cluster.Run("topics", "list"), "a ") {
		t.Fatal(cluster.Brokers)
	}
}

func TestANewBrokerReplacesAnOldOne(t *testing.T) {
	cluster := Start(t, Topic("orders", 2))
	first, added := cluster.Brokers[0], cluster.Add("broker")
	cluster.Balance()
	cluster.Remove(1)
	if added != 4 || len(cluster.Brokers) != 3 || cluster.Brokers[0] == first {
		t.Fatal(added, cluster.Brokers)
	}
}

const day = 24 * time.Hour

func (c *Cluster) send(lines string, options ...string) {
	c.t.Helper()
	command := exec.Command(binary(), append([]string{"produce", "t", "--dir", c.Dir}, options...)...)
	command.Stdin = strings.NewReader(lines)
	if output, err := command.CombinedOutput(); err != nil {
		c.t.Fatalf("%s", output)
	}
}

// read returns the records alone. Run would add the warnings.
func (c *Cluster) read(topic string, options ...string) string {
	c.t.Helper()
	command := exec.Command(binary(), append([]string{"consume", topic, "--from-beginning", "--exit-at-end", "--dir", c.Dir}, options...)...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		c.t.Fatal(err)
	}
	return string(output)
}

func (c *Cluster) expect(want string, options ...string) {
	c.t.Helper()
	if read := c.read("t", options...); read != want {
		c.t.Fatalf("read %q, want %q", read, want)
	}
}

func TestRecordsStayForSevenDays(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("t", 1))
	cluster.send("old\n")
	cluster.Advance(6 * day)
	cluster.expect("old\n")
	cluster.Advance(2 * day)
	cluster.expect("")
	cluster.send("new\n")
	cluster.Advance(time.Hour)
	cluster.expect("new\n")
}

func TestATombstoneIsRemoved(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("t", 1), Config("log.cleanup.policy", "compact"))
	cluster.send("k:old\nk:\n", "--key-separator", ":", "--tombstones")
	cluster.Compact("t")
	cluster.expect("null\n", "--null", "null")
	cluster.Advance(2 * day)
	cluster.expect("")
}

func TestTheOffsetsOfAGroupExpire(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("t", 1), Config("log.retention.ms", "-1"))
	cluster.send("one\n")
	cluster.expect("one\n", "--group", "g")
	cluster.expect("", "--group", "g")
	cluster.Advance(8 * day)
	cluster.expect("one\n", "--group", "g")
}

func TestABrokerThatIsCutOffIsFenced(t *testing.T) {
	cluster := Start(t)
	cluster.Cut(Node(3))
	cluster.Advance(10 * time.Second)
	brokers := cluster.Run("brokers", "list")
	if !regexp.MustCompile(`\n3 .* fenced`).MatchString(brokers) || strings.Count(brokers, "unfenced") != 2 {
		t.Fatal(brokers)
	}
}

func TestAClusterStartsFromASavedFixture(t *testing.T) {
	cluster, file := Start(t, Combined(1), Topic("t", 1)), filepath.Join(t.TempDir(), "saved")
	cluster.send("one\n")
	cluster.Save(file)
	Start(t, Combined(1), Fixture(file)).expect("one\n")
}

func TestWeakAcksAreAFinding(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("t", 1), Report())
	cluster.send("one\n", "--acks", "1")
	found := cluster.Findings()
	if len(found) == 0 || found[0].Kind != "weak-acks" || found[0].Level != AtRisk || found[0].Count != 1 {
		t.Fatal(found)
	}
}

// failures collects the errors of a cluster, and lets a test end it.
type failures struct {
	testing.TB
	end    func()
	errors []any
}

func (f *failures) Cleanup(end func())                { f.end = end }
func (f *failures) Errorf(_ string, arguments ...any) { f.errors = append(f.errors, arguments...) }

func TestAStrictClusterFailsAtItsEndUnderChaos(t *testing.T) {
	test := &failures{TB: t}
	Start(test, Topic("t", 1), Chaos(), Strict()).send("one\n", "--acks", "1")
	test.end()
	if said := fmt.Sprintf("%s", test.errors); !strings.Contains(said, "set acks=all") || !strings.Contains(said, "--chaos --seed") {
		t.Fatal(said)
	}
}

func TestAHoldIsInForceUntilHeal(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("t", 1))
	cluster.Hold("produce", "t")
	cluster.HoldExecuted("offset-commit", "g")
	if status := cluster.Run("status"); !strings.Contains(status, "'t' is held before") || !strings.Contains(status, "'g' is held after") {
		t.Fatal(status)
	}
}
