package rest

import (
	"reflect"

	"github.com/exitae337/orchestergo/api"
)

// A Route is a route, with exported fields.
type Route struct {
	ID, Method, Path, About string
	Query, Media            []string
	In                      any         // a value of the type of the body; nil if there is no body
	Optional                bool        // the body can be left out
	Archive                 bool        // the body is a tar archive
	Out                     any         // a value of the type of the answer; nil if the answer is text
	Status                  int         // of a successful answer; 0 means 200
	Write                   bool        // the answer has Orch-Durable, and the status 202 if the write is not safe yet
	Fails                   []api.Code  // besides those that every request can get
	Example                 string      // of the body
	Parameters              []Parameter // of the query
	Roles                   []api.Role  // that may use the route, at least for some objects
	Ordered                 bool        // the answer can have Orch-Consistency
}

// Routes returns all routes.
func Routes() []Route {
	var list []Route
	for _, rt := range routes() {
		list = append(list, Route{rt.id, rt.method, rt.path, rt.about, rt.queryNames(), rt.mediaTypes(),
			rt.in, rt.optional, rt.archive, rt.out, rt.status, rt.write, rt.fails, rt.example, exported(rt.query...), rolesOf(rt),
			rt.kind() != 0 || rt.id == createToken.id || rt.id == removeToken.id})
	}
	return list
}

// A Parameter is a parameter, with exported fields.
type Parameter struct {
	Name, About string
	Schema      Schema
}

// Schema says which values a parameter can have.
type Schema = schema

// Wildcards returns the parameters that a path can have.
func Wildcards() []Parameter { return exported(idParam, nameParam) }

func exported(parameters ...parameter) (list []Parameter) {
	for _, p := range parameters {
		list = append(list, Parameter{p.name, p.about, p.schema})
	}
	return list
}

// Problem is the body of an error.
type Problem = problem

// ReadOnly reports whether the cluster sets this field of a job.
func ReadOnly(field string) bool { return readOnly(field) }

// ProblemType and the code make up the type of a problem.
const ProblemType = problemType

// WaitedFor returns the answer to a wait for job that was successful.
func WaitedFor(job api.Job) any { return waited{&job, true} }

// Rights returns the ids of the routes that say what each role may do.
func Rights() (ids []string) {
	for _, rt := range routes() {
		if rt.rights.read != nil && rt.rights.deploy != nil {
			ids = append(ids, rt.id)
		}
	}
	return ids
}

// rolesOf returns the roles that rt does not always refuse.
func rolesOf(rt route) (roles []api.Role) {
	allows := func(r rule) bool { return r != nil && reflect.ValueOf(r).Pointer() != reflect.ValueOf(no).Pointer() }
	if allows(rt.rights.read) {
		roles = append(roles, api.ReadRole)
	}
	if allows(rt.rights.deploy) {
		roles = append(roles, api.DeployRole)
	}
	return append(roles, api.AdminRole)
}

// Decode decodes a request body.
func Decode(body []byte, v any) error { return decode(body, v) }
