package rest

// A parameter describes a query or path parameter for openapi.json.
type parameter struct {
	name   string
	schema schema
	about  string
}

// A schema is the OpenAPI schema of a parameter. The handler is responsible for validation.
type schema struct {
	Enum      []string `json:"enum,omitempty"`
	Items     *schema  `json:"items,omitempty"`
	MaxLength int      `json:"maxLength,omitempty"`
	Maximum   int      `json:"maximum,omitempty"`
	Minimum   *int     `json:"minimum,omitempty"`
	Type      string   `json:"type"`
}

// Parameters shared by several features. A path wildcard is either idParam or nameParam.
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
		about: "for tasks: a task (web.3) or a specific attempt (web.3@2); for nodes: an ID, unique ID prefix, short ID or unique name"}
	jobParam = parameter{name: "job", schema: schema{Type: "string"},
		about: "the name of a job"}
	labelParam = parameter{name: "label", schema: schema{Type: "array", Items: &schema{Type: "string"}},
		about: "KEY or KEY=VALUE; if given several times, all must match"}
	limitParam = parameter{name: "limit", schema: schema{Type: "integer", Minimum: new(1)},
		about: "the maximum number of results; all by default; for events: get the next page with after=ID of the last event"}
	nameParam = parameter{name: "name", schema: schema{Type: "string"},
		about: "the name of the resource, such as a job or volume; for logs and stats: a comma-separated list of jobs and tasks"}
	nodeParam = parameter{name: "node", schema: schema{Type: "string"},
		about: "the ID, short ID or name of a node"}
	projectParam = parameter{name: "project", schema: schema{Type: "string"},
		about: "only jobs with this orch.project label, or services of this project; for logs: all jobs of the project, including " +
			"jobs added while following"}
	sinceParam = parameter{name: "since", schema: schema{Type: "string"},
		about: "the start time: a duration before now (10m), an RFC 3339 time or a Unix timestamp"}
	stateParam = parameter{name: "state", schema: schema{Type: "string", Enum: texts(taskStates)},
		about: "the state of a task"}
	statusParam = parameter{name: "status", schema: schema{Type: "string"},
		about: "the state of a job, or the status of a node"}
	typeParam = parameter{name: "type", schema: schema{Type: "string"},
		about: "for jobs: service, batch or global; for events: types (task.running) and families (task), separated by commas"}
	untilParam = parameter{name: "until", schema: schema{Type: "string"},
		about: "the end time, in the same format as since; a followed stream closes at this time"}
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
