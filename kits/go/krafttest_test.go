package krafttest

import (
	"io"
	"net/http"
	"os"
	"os/exec"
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

func TestWeakAcksAreAFinding(t *testing.T) {
	cluster := Start(t, Combined(1), Topic("t", 1), Report())
	cluster.send("one\n", "--acks", "1")
	found := cluster.Findings()
	if len(found) == 0 || found[0].Kind != "weak-acks" || found[0].Level != AtRisk || found[0].Count != 1 {
		t.Fatal(found)
	}
}

func TestAPanicHasADiagnosis(t *testing.T) {
	if os.Getenv("PANIC_ON_PURPOSE") != "" {
		Start(t, Combined(1))
		panic("on purpose")
	}
	t.Setenv("PANIC_ON_PURPOSE", "1")
	output, err := exec.Command(os.Args[0], "-test.run", t.Name()).CombinedOutput()
	if err == nil || !strings.Contains(string(output), "the last log lines") {
		t.Fatalf("%v: %s", err, output)
	}
}

func TestAnUnknownKindIsRefusedAtTheStart(t *testing.T) {
	_, _, err := up([]Option{Combined(1), Allow("week-acks")})
	if err == nil || !strings.Contains(err.Error(), "invalid value 'week-acks'") {
		t.Fatal(err)
	}
}
