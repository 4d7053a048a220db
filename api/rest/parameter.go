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
		about: "for jobs: only names that sort after this name; for events: only events after this ID, like the Last-Event-ID header"}
	allParam = parameter{name: "all", schema: schema{Type: "boolean"},
		about: "also list tasks that have exited and are no longer needed"}
	dryRunParam = parameter{name: "dry_run", schema: schema{Type: "boolean"},
		about: "return the resulting job and its plan without storing anything; for a port: close the WebSocket without connecting"}
	followParam = parameter{name: "follow", schema: schema{Type: "boolean"},
		about: "keep the stream open for new lines or events"}
	idParam = parameter{name: "id", schema: schema{Type: "string"},
		about: "for tasks: a task (web.3) or one attempt at it (web.3@2); for nodes: an id, a unique prefix of it, a short id or a unique name"}
	jobParam = parameter{name: "job", schema: schema{Type: "string"},
		about: "the name of a job"}
	labelParam = parameter{name: "label", schema: schema{Type: "array", Items: &schema{Type: "string"}},
		about: "KEY or KEY=VALUE; if given several times, all must match"}
	limitParam = parameter{name: "limit", schema: schema{Type: "integer", Minimum: new(1)},
		about: "the maximum number of results; all by default; for events: get the next page with after=ID of the last event"}
	nameParam = parameter{name: "name", schema: schema{Type: "string"},
		about: "the name of a job, a project, a service, a volume, a secret, a token, a receiver or a domain; for logs and stats: the names of jobs and tasks, separated by commas"}
	nodeParam = parameter{name: "node", schema: schema{Type: "string"},
		about: "the id, short id or name of a node"}
	projectParam = parameter{name: "project", schema: schema{Type: "string"},
		about: "only jobs with this orch.project label, or services of this project; for logs: all jobs of the project, including " +
			"jobs added while following"}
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
		about: "how long to wait for the ETag to differ from If-None-Match, such as 30s; at most 5m"}
)

// texts returns values as plain strings.
func texts[T ~string](values []T) []string {
	out := make([]string, len(values))
	for i, v := range values {
		out[i] = string(v)
	}
	return out
}
