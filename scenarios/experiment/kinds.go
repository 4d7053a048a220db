package experiment

import (
	"slices"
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

	caseName string // replaces Name in the names of cases
}

// A valueType says how a value is written, and what it is for Key.set.
type valueType string

const (
	jobType       valueType = "job"       // string
	textType      valueType = "text"      // string
	wordType      valueType = "word"      // string
	wordsType     valueType = "words"     // []string
	textsType     valueType = "texts"     // []string
	nodesType     valueType = "nodes"     // int, from 0
	countType     valueType = "count"     // int, from 1
	durationType  valueType = "duration"  // time.Duration
	delayType     valueType = "delay"     // time.Duration, from 0
	targetType    valueType = "target"    // Target
	labelsType    valueType = "labels"    // map[string]string
	stepsType     valueType = "steps"     // []Step
	frequencyType valueType = "frequency" // float64, per second
	percentType   valueType = "percent"   // float64, 1 for 100%
	specType      valueType = "spec"      // *api.Job
	rateType      valueType = "rate"      // int
	boolType      valueType = "bool"      // bool
	cpusType      valueType = "cpus"      // api.CPUs
	memoryType    valueType = "memory"    // api.Bytes
	priorityType  valueType = "priority"  // int
)

// varies reports whether a key of this type may list several values, each of which is tried.
func (t valueType) varies() bool { return t != jobType && t != specType && t != stepsType }

// isList reports whether a single value of this type may be written as a list. Several values are then a list of lists.
func (t valueType) isList() bool { return t == wordsType || t == textsType }

var (
	jobKey  = Key{Name: "job", About: "name of the job", Type: jobType, Needed: true, set: func(s *Step, v any) { s.Job = v.(string) }}
	nodeKey = Key{Name: "node", About: "which nodes", Type: targetType, Needed: true, set: func(s *Step, v any) { s.Target = v.(Target) }}
	// Its cases are not named after the step, so that results of kill and unplug can be compared.
	victimsKey = Key{Name: "node", About: "which nodes, or a number or share of random nodes; [0, 1] includes a control without the fault",
		Type: targetType, Needed: true, caseName: "dead", set: nodeKey.set}
	imageKey = Key{Name: "image", About: "runs this image with Docker; without one, the job runs plain processes",
		Type: textType, set: func(s *Step, v any) { s.Image = v.(string) }}
	cmdKey = Key{Name: "command", About: "the program and its arguments, as text or as a list; by default a process that sleeps, or a web server if visited",
		Type: wordsType, set: func(s *Step, v any) { s.Command = v.([]string) }}
	replicasKey = Key{Name: "replicas", About: "how many tasks the job has",
		Type: countType, set: func(s *Step, v any) { s.Replicas = v.(int) }}
)

// jobKeys describe a job.
var jobKeys = []Key{
	{Name: "name", About: "name of the job", Type: jobType, set: jobKey.set}, replicasKey, imageKey, cmdKey,
	{Name: "pull", About: "when to pull the image: missing (the default), always or never",
		Type: wordType, Words: []string{"missing", "always", "never"}, set: func(s *Step, v any) { s.Pull = v.(string) }},
	{Name: "cpus", About: "the CPUs that each task reserves, by default 0.01",
		Type: cpusType, set: func(s *Step, v any) { s.Size.CPUs = v.(api.CPUs) }},
	{Name: "memory", About: "the memory that each task reserves, by default 16MiB",
		Type: memoryType, set: func(s *Step, v any) { s.Size.Memory = v.(api.Bytes) }},
	{Name: "priority", About: "when capacity is short, tasks with a lower priority are stopped first; by default 0",
		Type: priorityType, set: func(s *Step, v any) { s.Priority = v.(int) }},
	{Name: "type", About: "service (the default), batch or global",
		Type: wordType, Words: []string{"service", "batch", "global"}, set: func(s *Step, v any) { s.Type = api.JobType(v.(string)) }},
	{Name: "duration", About: "makes a batch job whose tasks sleep this long; with a command, states how long that takes",
		Type: durationType, set: func(s *Step, v any) { s.Duration = v.(time.Duration) }},
	{Name: "pack", About: "fills one node after another, instead of spreading the tasks",
		Type: boolType, set: func(s *Step, v any) { s.Pack = v.(bool) }},
	{Name: "constraints", About: "conditions on nodes, such as node.labels.zone==a",
		Type: textsType, set: func(s *Step, v any) { s.Constraints = v.([]string) }},
	{Name: "spec", About: "a whole job, with the fields of the HTTP API; can be combined only with name, replicas and duration",
		Type: specType, set: func(s *Step, v any) { s.Spec = v.(*api.Job) }},
}

// arrivalKeys describe when jobs arrive.
var arrivalKeys = []Key{
	{Name: "rate", About: "the average number of jobs, such as 2/s or 30/m",
		Type: frequencyType, set: func(s *Step, v any) { s.PerSecond = v.(float64) }},
	{Name: "load", About: "instead of rate: the share of the initial nodes' capacity that the jobs need, such as 80%",
		Type: percentType, set: func(s *Step, v any) { s.Load = v.(float64) }},
	{Name: "for", About: "how long jobs arrive", Type: durationType, set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	{Name: "jobs", About: "instead of for: how many jobs arrive", Type: countType, set: setCount},
}

// machineKeys describe a node.
var machineKeys = []Key{
	{Name: "cpus", About: "the CPUs of each node, by default 4", caseName: "node-cpus",
		Type: cpusType, set: func(s *Step, v any) { s.Size.CPUs = v.(api.CPUs) }},
	{Name: "memory", About: "the memory of each node, by default 4GiB", caseName: "node-memory",
		Type: memoryType, set: func(s *Step, v any) { s.Size.Memory = v.(api.Bytes) }},
	{Name: "labels", About: "the labels of each node, such as {zone: a}",
		Type: labelsType, set: func(s *Step, v any) { s.Labels = v.(map[string]string) }},
}

// nodeGroup has the keys of an entry under nodes.
var nodeGroup = Kind{Name: "nodes", Keys: slices.Concat([]Key{
	{Name: "count", About: "number of such nodes, by default 1", Type: nodesType, set: setCount},
}, machineKeys)}

func setCount(s *Step, v any) { s.Count = v.(int) }

// Kinds are all kinds of steps.
var Kinds = []Kind{
	{"run", "starts a job", "", jobKeys},
	{"arrive", "submits the batch jobs NAME-1, NAME-2 and so on at random times, during later steps; also has the options of run", "",
		slices.Concat(jobKeys, arrivalKeys)},
	{"update", "performs a rolling update of a job", "job", []Key{
		jobKey, imageKey, cmdKey,
		{Name: "monitor", About: "how long each new task is watched before the next one is replaced, by default 10s",
			Type: durationType, set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	}},
	{"scale", "changes how many tasks a job has", "", []Key{jobKey, needed(replicasKey)}},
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
			Type: delayType, Needed: true, caseName: "slow", set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	}},
	{"heal", "undoes all cuts, slow networks and freezes; for killed or unplugged nodes, use restart", "", nil},
	{"join", "adds new nodes", "nodes", slices.Concat([]Key{
		{Name: "nodes", About: "number of nodes", Type: nodesType, Needed: true, set: setCount},
	}, machineKeys)},
	{"drain", "moves the tasks of nodes elsewhere", "node", []Key{nodeKey}},
	{"rebalance", "moves tasks to nodes that now score clearly higher, and waits for the last move", "", nil},
	{"wait", "waits until a job is in a state, or lets a fault last for a time", "for", []Key{
		{Name: "job", About: "name of the job", Type: jobType, set: jobKey.set},
		{Name: "is",
			About: "running: all tasks run the latest version on reachable nodes; running once: the same, with no duplicates; " +
				"complete: all tasks of a batch job, or of an arrive step, have succeeded; gone: no task is left",
			Type: wordType, Words: []string{"running", "running once", "complete", "gone"}, set: func(s *Step, v any) { s.Is = v.(string) }},
		{Name: "within", About: "timeout, by default 60s, from the last arrival if there is one; a run that times out stops and counts as not repaired",
			Type: durationType, set: func(s *Step, v any) { s.Within = v.(time.Duration) }},
		{Name: "for", About: "a fixed duration, to let a fault last; to wait for a state, use job and is",
			Type: delayType, set: func(s *Step, v any) { s.For = v.(time.Duration) }},
	}},
	{"loop", "repeats steps within a run", "", []Key{
		{Name: "times", About: "how often", Type: countType, Needed: true, set: setCount},
		{Name: "steps", About: "the steps to repeat", Type: stepsType, Needed: true, set: func(s *Step, v any) { s.body = v.([]Step) }},
	}},
}

// OwnKeys returns the keys that the help lists for the step: all but those that its description refers to.
func (k Kind) OwnKeys() []Key {
	if k.Name == "arrive" {
		return arrivalKeys
	}
	return k.Keys
}

func needed(k Key) Key {
	k.Needed = true
	return k
}
