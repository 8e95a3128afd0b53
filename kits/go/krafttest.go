// Package krafttest starts Kafka clusters for tests: real brokers, one process each, which the test may kill.
package krafttest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// Cluster is a running cluster. It ends with its test.
type Cluster struct {
	t       testing.TB
	verdict verdict
	// Dir is the directory of the cluster.
	Dir string `json:"dir"`
	// Brokers has an address for each broker.
	Brokers []string `json:"bootstrap"`
	// SchemaRegistry is the URL of the schema registry. It is empty if the kraft command has none.
	SchemaRegistry string `json:"schema_registry"`
}

// Option changes the cluster that Start or Main creates. It may have any arguments of `kraft up`.
type Option []string

// Topic creates a topic with this number of partitions.
func Topic(name string, partitions int) Option {
	return Option{"--topic", fmt.Sprintf("%s:%d", name, partitions)}
}

// Combined is the number of nodes, each broker and controller. The default is 3.
func Combined(nodes int) Option { return Option{"--combined", fmt.Sprint(nodes)} }

// Config sets a key of every node's configuration.
func Config(key, value string) Option { return Option{"--set", key + "=" + value} }

// Apply creates the topics, ACLs and quotas in a file of `kraft export`.
func Apply(file string) Option { return Option{"--apply", file} }

// Fixture loads a file of Save, or a directory of TOPIC.jsonl files.
func Fixture(path string) Option { return Option{"--fixture", path} }

// Schema registers a file under this subject at the start.
func Schema(subject, file string) Option { return Option{"--schema", subject + "=" + file} }

// Report observes the clients, for Findings.
func Report() Option { return Option{"--report"} }

// Chaos breaks the cluster where the clients work, until the test ends.
func Chaos() Option { return Option{"--chaos"} }

// Seed chooses the order of the faults of Chaos.
func Seed(seed uint64) Option { return Option{"--seed", fmt.Sprint(seed)} }

// Strict fails the test at its end if the report has a finding other than a note.
func Strict() Option { return Option{"--strict"} }

// Allow makes findings of this kind notes, such as "weak-acks". With "acknowledged-loss" the test may lose records.
func Allow(kind string) Option { return Option{"--allow", kind} }

// Secure encrypts all connections, and accepts only clients with Properties or ClientConfig.
func Secure() Option { return Option{"--secure"} }

// Level says how serious a finding is.
type Level string

const (
	Happened Level = "happened"
	AtRisk   Level = "at-risk"
	Note     Level = "note"
)

// Finding is a mistake of a client, such as the kind "weak-acks". Group is empty if it is about no group.
type Finding struct {
	Kind     string
	Level    Level
	Client   string
	Group    string
	Count    int64
	What     string
	Evidence string
	Cure     string
}

// Which selects nodes, by their ids or by their role at this moment.
type Which []string

func Node(id int) Which                { return Which{fmt.Sprint(id)} }
func Leader(partition string) Which    { return Which{"--leader", partition} }
func Controller() Which                { return Which{"--controller"} }
func CoordinatorOf(group string) Which { return Which{"--coordinator", group} }

// Run runs a kraft command on this cluster, and returns its output. The test fails if the command does.
func (c *Cluster) Run(command ...string) string {
	c.t.Helper()
	output, err := exec.Command(binary(), append(command, "--dir", c.Dir)...).CombinedOutput()
	if err != nil {
		c.t.Errorf("kraft %s: %s", strings.Join(command, " "), output)
	}
	return string(output)
}

// output returns what a command prints, without its notices.
func (c *Cluster) output(command ...string) ([]byte, error) {
	var notices bytes.Buffer
	run := exec.Command(binary(), append(command, "--dir", c.Dir)...)
	run.Stderr = &notices
	output, err := run.Output()
	if err != nil {
		return nil, fmt.Errorf("kraft %s: %w\n%s%s", strings.Join(command, " "), err, output, &notices)
	}
	return output, nil
}

// decode reads the JSON of a command. If it cannot, it fails the test and returns false.
func (c *Cluster) decode(into any, command ...string) bool {
	c.t.Helper()
	output, err := c.output(append(command, "--output", "json")...)
	if err == nil {
		err = json.Unmarshal(output, into)
	}
	if err != nil {
		c.t.Errorf("%v", err)
	}
	return err == nil
}

// Kill ends nodes as kill -9 does. They start again.
func (c *Cluster) Kill(which ...Which) { c.t.Helper(); c.Run(selected("kill", which)...) }

// KillStayDown ends nodes, which stay down until Restart.
func (c *Cluster) KillStayDown(which ...Which) {
	c.t.Helper()
	c.Run(append(selected("kill", which), "--stay-down")...)
}

// PowerFailure ends nodes, which lose the records that they have not synced. They start again.
func (c *Cluster) PowerFailure(which ...Which) {
	c.t.Helper()
	c.Run(append(selected("kill", which), "--power-failure")...)
}

// LoseDisk ends brokers, which start again without the logs of their topics.
func (c *Cluster) LoseDisk(which ...Which) {
	c.t.Helper()
	c.Run(append(selected("kill", which), "--lose-disk")...)
}

// Pause makes nodes stop responding. They keep their connections.
func (c *Cluster) Pause(which ...Which) { c.t.Helper(); c.Run(selected("pause", which)...) }

// Resume resumes all paused nodes.
func (c *Cluster) Resume() { c.t.Helper(); c.Run("resume") }

// Restart stops nodes in order, and starts them.
func (c *Cluster) Restart(which ...Which) { c.t.Helper(); c.Run(selected("restart", which)...) }

// Roll restarts all nodes, one after the other.
func (c *Cluster) Roll() { c.t.Helper(); c.Run("roll") }

// Cut delivers nothing any more: between this node and the others, or between two nodes.
func (c *Cluster) Cut(which ...Which) { c.t.Helper(); c.Run(selected("cut", which)...) }

// CutWithClients cuts a node off from the others, and from clients.
func (c *Cluster) CutWithClients(which Which) {
	c.t.Helper()
	c.Run(append([]string{"cut", "--clients"}, which...)...)
}

// CutOneWay drops what one node sends to another.
func (c *Cluster) CutOneWay(from, to int) {
	c.t.Helper()
	c.Run("cut", fmt.Sprint(from), fmt.Sprint(to), "--one-way")
}

// SlowDisk lets each sync of the node take longer.
func (c *Cluster) SlowDisk(which Which, delay time.Duration) {
	c.t.Helper()
	c.Run(append(selected("slow", []Which{which}), fmt.Sprintf("%dms", delay.Milliseconds()), "--disk")...)
}

// Slow lets everything arrive later at the node.
func (c *Cluster) Slow(node int, delay time.Duration) {
	c.t.Helper()
	c.SlowAt(Node(node), delay)
}

// SlowAt is Slow for a node with a role.
func (c *Cluster) SlowAt(which Which, delay time.Duration) {
	c.t.Helper()
	c.Run(append(selected("slow", []Which{which}), fmt.Sprintf("%dms", delay.Milliseconds()))...)
}

// Answer gives an error to the next requests: "produce", "orders/0", "NOT_LEADER_OR_FOLLOWER".
func (c *Cluster) Answer(api, of, error string, times int) {
	c.t.Helper()
	c.Run("answer", api, of, error, "--times", fmt.Sprint(times))
}

// AnswerExecuted lets the next requests take effect, and gives them an error as if their responses were lost.
func (c *Cluster) AnswerExecuted(api, of, error string, times int) {
	c.t.Helper()
	c.Run("answer", api, of, error, "--times", fmt.Sprint(times), "--executed")
}

// Hold lets requests wait at the brokers until Heal: "offset-commit", "billing".
func (c *Cluster) Hold(api, of string) { c.t.Helper(); c.Run("hold", api, of) }

// HoldAll lets all requests of an API wait at the brokers until Heal.
func (c *Cluster) HoldAll(api string) { c.t.Helper(); c.Run("hold", api) }

// HoldExecuted lets requests take effect, and their responses wait until Heal.
func (c *Cluster) HoldExecuted(api, of string) { c.t.Helper(); c.Run("hold", api, of, "--executed") }

// Heal ends all cuts, delays, holds and ordered answers, and resumes paused nodes.
func (c *Cluster) Heal() { c.t.Helper(); c.Run("heal") }

// Add adds a "broker" or a "controller", and returns its id. A broker is empty until Balance.
func (c *Cluster) Add(role string) int { c.t.Helper(); return c.scale("add", role) }

// Remove moves a node's replicas to others, and removes it.
func (c *Cluster) Remove(node int) { c.t.Helper(); c.scale("remove", fmt.Sprint(node), "--drain") }

// Balance evens out replicas and leaders among the brokers.
func (c *Cluster) Balance() { c.t.Helper(); c.Run("balance") }

func (c *Cluster) scale(command ...string) int {
	c.t.Helper()
	var answer struct {
		ID        int
		Bootstrap []string
	}
	if c.decode(&answer, command...) {
		c.Brokers = answer.Bootstrap
	}
	return answer.ID
}

// Advance skips time. It returns when all that becomes due is done: retention, compaction, timeouts.
func (c *Cluster) Advance(by time.Duration) {
	c.t.Helper()
	c.Run("clock", "advance", fmt.Sprintf("%dms", by.Milliseconds()))
}

// Compact compacts a topic now. Tombstones stay for their delete.retention.ms.
func (c *Cluster) Compact(topic string) { c.t.Helper(); c.Run("topics", "compact", topic) }

// Save writes the topics and the groups' offsets to a file, for Fixture.
func (c *Cluster) Save(file string) { c.t.Helper(); c.Run("fixture", "save", file) }

// Findings returns what the clients have done wrong so far. It needs the option Report.
func (c *Cluster) Findings() []Finding {
	c.t.Helper()
	var report struct{ Findings []Finding }
	c.decode(&report, append([]string{"report"}, c.verdict.allow...)...)
	return report.Findings
}

// Wait waits until all replicas of these topics are in sync; of all topics if none is named.
func (c *Cluster) Wait(topics ...string) { c.t.Helper(); c.Run(append([]string{"wait"}, topics...)...) }

// Verify fails the test if an acknowledged record is lost, or another guarantee is broken.
func (c *Cluster) Verify() {
	c.t.Helper()
	c.Run(append([]string{"status", "--verify"}, c.verdict.allow...)...)
}

func binary() string {
	if path := os.Getenv("KRAFT"); path != "" {
		return path
	}
	return "kraft"
}

func selected(command string, which []Which) []string {
	arguments := []string{command}
	for _, one := range which {
		arguments = append(arguments, one...)
	}
	return arguments
}
