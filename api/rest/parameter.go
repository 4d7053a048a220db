package rest

// A parameter is a part of the query or the path of a route, as openapi.json describes it.
type parameter struct {
	name   string
	schema schema
	about  string
}

// A schema says which values a parameter can have, in the terms of OpenAPI. It is up to the handler to check them.
type schema struct {
	Enum      []string `json:"enum,omitempty"`
	Items     *schema  `json:"items,omitempty"`
	MaxLength int      `json:"maxLength,omitempty"`
	Maximum   int      `json:"maximum,omitempty"`
	Minimum   *int     `json:"minimum,omitempty"`
	Type      string   `json:"type"`
}

// Parameters that the routes of several features have. A path can have idParam or nameParam as its wildcard.
var (
	afterParam = parameter{name: "after", schema: schema{Type: "string"},
		about: "for jobs: only those whose names sort after this one; for events: only those after the event with this id, like the header Last-Event-ID"}
	allParam = parameter{name: "all", schema: schema{Type: "boolean"},
		about: "also list tasks that have ended and are no longer needed"}
	dryRunParam = parameter{name: "dry_run", schema: schema{Type: "boolean"},
		about: "store nothing, and answer with the job as it would be, and with its plan; for a port: connect to nothing, and close the WebSocket at once"}
	followParam = parameter{name: "follow", schema: schema{Type: "boolean"},
		about: "keep the stream open for new lines or events"}
	idParam = parameter{name: "id", schema: schema{Type: "string"},
		about: "for tasks: a task (web.3) or one attempt at it (web.3@2); for nodes: an id, a unique prefix of it, a short id or a unique name"}
	jobParam = parameter{name: "job", schema: schema{Type: "string"},
		about: "the name of a job"}
	labelParam = parameter{name: "label", schema: schema{Type: "array", Items: &schema{Type: "string"}},
		about: "KEY or KEY=VALUE; if given several times, all must match"}
	limitParam = parameter{name: "limit", schema: schema{Type: "integer", Minimum: new(1)},
		about: "how many to return at most; all if it is missing; for events: the next page begins after the last one, with after=ID"}
	nameParam = parameter{name: "name", schema: schema{Type: "string"},
		about: "the name of a job, a project, a service, a volume, a secret, a token, a receiver or a domain; for logs and stats: the names of jobs and tasks, separated by commas"}
	nodeParam = parameter{name: "node", schema: schema{Type: "string"},
		about: "the id, short id or name of a node"}
	projectParam = parameter{name: "project", schema: schema{Type: "string"},
		about: "only jobs with this value of the label orch.project, or only services of this project; for logs: those of all its jobs, with follow also of jobs that are added"}
	sinceParam = parameter{name: "since", schema: schema{Type: "string"},
		about: "a duration before now (10m), a time in RFC 3339, or seconds since 1970"}
	stateParam = parameter{name: "state", schema: schema{Type: "string", Enum: texts(taskStates)},
		about: "the state of a task"}
	statusParam = parameter{name: "status", schema: schema{Type: "string"},
		about: "the state of a job, or the status of a node"}
	typeParam = parameter{name: "type", schema: schema{Type: "string"},
		about: "for jobs: service, batch or global; for events: types (task.running) and families (task), separated by commas"}
	untilParam = parameter{name: "until", schema: schema{Type: "string"},
		about: "in the same form as since; a followed stream ends then"}
	waitParam = parameter{name: "wait", schema: schema{Type: "string"},
		about: "how long to wait until the answer differs from the one in If-None-Match, such as 30s; at most 5m"}
)

// texts returns values as plain strings.
func texts[T ~string](values []T) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = string(v)
	}
	return out
}
