package experiment

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A Kind is a kind of step.
type Kind struct {
	Name  string
	About string
	Short string // the key that a plain value stands for; "" if there is none
	Keys  []Key
}

// A Key is one parameter of a kind of step, as it is written in the YAML file.
type Key struct {
	Name   string
	About  string
	Type   valueType
	Needed bool
	Words  []string // the allowed values, if Type is wordType
	set    func(*Step, any)
}

// A valueType says how a value is written, and what it is for Key.set.
type valueType string

const (
	jobType      valueType = "job"      // string
	textType     valueType = "text"     // string
	wordType     valueType = "word"     // string
	wordsType    valueType = "words"    // []string
	countType    valueType = "count"    // int
	countsType   valueType = "counts"   // []int
	durationType valueType = "duration" // time.Duration
	targetType   valueType = "target"   // Target
	victimsType  valueType = "victims"  // Target, also written as one or more numbers of nodes
	specType     valueType = "spec"     // *api.Job
	rateType     valueType = "rate"     // int
	boolType     valueType = "bool"     // bool
	cpusType     valueType = "cpus"     // api.CPUs
	memoryType   valueType = "memory"   // api.Bytes
	priorityType valueType = "priority" // int
)

var (
	jobKey     = Key{Name: "job", About: "name of the job", Type: jobType, Needed: true, set: func(s *Step, v any) { s.Job = v.(string) }}
	nodeKey    = Key{Name: "node", About: "which nodes", Type: targetType, Needed: true, set: func(s *Step, v any) { s.Target = v.(Target) }}
	victimsKey = Key{Name: "node", About: "node names, or a number of random nodes; with a list such as [1, 2], each number is tested",
		Type: victimsType, Needed: true, set: nodeKey.set}
	imageKey = Key{Name: "image", About: "runs this image with Docker; without one, the job runs plain processes",
		Type: textType, set: func(s *Step, v any) { s.Image = v.(string) }}
	cmdKey = Key{Name: "command", About: "the program and its arguments, as text or as a list; by default a process that sleeps, or a web server if visited",
		Type: wordsType, set: func(s *Step, v any) { s.Command = v.([]string) }}
	countsKey = Key{Name: "replicas", About: "how many tasks the job has; with several values, all of them are tried",
		Type: countsType, set: func(s *Step, v any) { s.Replicas = v.([]int) }}
)

// Kinds are all kinds of steps.
var Kinds = []Kind{
	{"run", "starts a job", "", []Key{
		{Name: "name", About: "name of the job", Type: jobType, set: jobKey.set}, countsKey, imageKey, cmdKey,
		{Name: "pull", About: "when to pull the image: missing (the default), always or never",
			Type: wordType, Words: []string{"missing", "always", "never"}, set: func(s *Step, v any) { s.Pull = v.(string) }},
		{Name: "cpus", About: "the CPUs that each task reserves, by default 0.01; a node has 4",
			Type: cpusType, set: func(s *Step, v any) { s.Size.CPUs = v.(api.CPUs) }},
		{Name: "memory", About: "the memory that each task reserves, by default 16MiB; a node has 4GiB",
			Type: memoryType, set: func(s *Step, v any) { s.Size.Memory = v.(api.Bytes) }},
		{Name: "priority", About: "when capacity is short, tasks with a lower priority are stopped first; by default 0",
			Type: priorityType, set: func(s *Step, v any) { s.Priority = v.(int) }},
		{Name: "spec", About: "a whole job, with the fields of the HTTP API; can be combined only with name and replicas",
			Type: specType, set: func(s *Step, v any) { s.Spec = v.(*api.Job) }},
	}},
	{"update", "performs a rolling update of a job", "job", []Key{
		jobKey, imageKey, cmdKey,
		{Name: "monitor", About: "how long each new task is watched before the next one is replaced, by default 10s",
			Type: durationType, set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	}},
	{"scale", "changes how many tasks a job has", "", []Key{jobKey, needed(countsKey)}},
	{"remove", "removes a job", "job", []Key{jobKey}},
	{"visit", "sends HTTP requests to a job from every live node, without retries, during all later steps; needs Linux and root", "job", []Key{
		jobKey,
		{Name: "rate", About: "requests per second from each node, by default 10",
			Type: rateType, set: func(s *Step, v any) { s.Rate = v.(int) }},
	}},
	{"unplug", "cuts the power of nodes, so that they go silent; without Linux and root, freezes them instead", "node", []Key{victimsKey}},
	{"kill", "crashes the agent and the tasks of nodes; the kernel still answers, so other nodes notice at once", "node", []Key{victimsKey}},
	{"freeze", "suspends nodes and their tasks, as closing a laptop does", "node", []Key{nodeKey}},
	{"restart", "starts nodes that are down; on running nodes, restarts the agent while tasks keep running", "node", []Key{nodeKey}},
	{"cut", "cuts the network between nodes; needs Linux and root", "from", []Key{
		{Name: "from", About: "nodes on one side", Type: targetType, Needed: true, set: nodeKey.set},
		{Name: "to", About: "nodes on the other side; by default the rest",
			Type: targetType, set: func(s *Step, v any) { s.To = v.(Target) }},
		{Name: "one-way", About: "blocks only traffic from the first side to the second",
			Type: boolType, set: func(s *Step, v any) { s.OneWay = v.(bool) }},
	}},
	{"slow", "makes the network of nodes slow; needs Linux and root", "", []Key{
		nodeKey,
		{Name: "by", About: "added round-trip delay for each node; doubled between two slowed nodes",
			Type: durationType, Needed: true, set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	}},
	{"heal", "undoes all cuts, slow networks and freezes; for killed or unplugged nodes, use restart", "", nil},
	{"join", "adds new nodes", "nodes", []Key{
		{Name: "nodes", About: "number of nodes", Type: countType, Needed: true, set: func(s *Step, v any) { s.Count = v.(int) }},
	}},
	{"drain", "moves the tasks of nodes elsewhere", "node", []Key{nodeKey}},
	{"rebalance", "moves tasks to nodes that now score clearly higher, and waits for the last move", "", nil},
	{"wait", "waits until a job is in a state, or lets a fault last for a time", "for", []Key{
		{Name: "job", About: "name of the job", Type: jobType, set: jobKey.set},
		{Name: "is",
			About: "running: all tasks run the latest version on reachable nodes; running once: the same, with no duplicates; " +
				"gone: no task is left",
			Type: wordType, Words: []string{"running", "running once", "gone"}, set: func(s *Step, v any) { s.Is = v.(string) }},
		{Name: "within", About: "timeout, by default 60s; a run that times out stops and counts as not repaired",
			Type: durationType, set: func(s *Step, v any) { s.Within = v.(time.Duration) }},
		{Name: "for", About: "a fixed duration, to let a fault last; to wait for a state, use job and is",
			Type: durationType, set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	}},
}

func needed(k Key) Key {
	k.Needed = true
	return k
}
