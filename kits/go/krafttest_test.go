package krafttest

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestRecordsSurviveTheDeathOfTheirLeader(t *testing.T) {
	cluster := Start(t, Topic("orders", 1))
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
	read := cluster.Run("consume", "orders", "--from-beginning", "--exit-at-end")
	if read != "one\ntwo\n" {
		t.Fatalf("read %q", read)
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
	if read := cluster.Run("consume", "orders", "--from-beginning", "--exit-at-end"); read != "one\n" {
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
