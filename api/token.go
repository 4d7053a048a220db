package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// Role determines which API operations a token permits.
type Role string

// The roles. SECURITY.md describes them for users, and package api/rest has the permission table.
const (
	ReadRole   Role = "read"   // read-only access, excluding the values of environment variables
	DeployRole Role = "deploy" // read access, plus full read and write access to the token's projects
	AdminRole  Role = "admin"  // full access
)

// TokenPrefix is the prefix of every token created by [Service.CreateToken].
const TokenPrefix = "orch-api-2-"

// AllowProcess permits the process driver, whose tasks have all the privileges of the agent's user. It is valid in [Token.Allow] in
// addition to the [Allowances].
const AllowProcess = "process"

// AllowNetworkVolumes permits NFS and CIFS volumes. Like [AllowProcess], it is valid only in [Token.Allow]: a node allows such volumes
// unless it has [NoNetworkVolumes].
const AllowNetworkVolumes = "network-volumes"

// MaxTokens is the maximum number of tokens in a cluster.
const MaxTokens = 1000

// Token is the metadata of an API token. It never includes the token's value.
type Token struct {
	Name     string   `json:"name"`
	Role     Role     `json:"role"`
	Projects []string `json:"projects,omitempty"` // the projects whose jobs a deploy token can modify
	// Allow lists the host access that a deploy token can grant to jobs, using the values of orch start --allow. The nodes must also allow
	// it.
	Allow []string `json:"allow,omitempty"`
	// Domains lists the domains that a deploy token can assign to jobs. "*.example.org" matches all subdomains of example.org.
	Domains   []string   `json:"domains,omitempty"`
	CreatedAt time.Time  `json:"created_at"`
	ExpiresAt *time.Time `json:"expires_at,omitempty"` // omitted if the token never expires
	Expired   bool       `json:"expired"`              // whether the token has expired
}

// TokenRequest is a request to create a token.
type TokenRequest struct {
	Name     string   `json:"name"`
	Role     Role     `json:"role"` // "read", "deploy" or "admin"
	Projects []string `json:"projects,omitempty"`
	Allow    []string `json:"allow,omitempty"`
	Domains  []string `json:"domains,omitempty"`
	Expires  Duration `json:"expires,omitempty"` // the token's lifetime; if omitted, the token is valid until removed
}

// NewToken is a newly created token. This is the only response that includes its value.
type NewToken struct {
	Token
	Value string `json:"value"` // the bearer token that clients send
}

// ValidTokenName reports whether s is a valid token name. The rules are the same as for job names.
func ValidTokenName(s string) bool { return ValidJobName(s) }

// Validate returns an Invalid error that lists every problem in r, or nil.
func (r TokenRequest) Validate() error {
	var bad fieldErrors
	if !ValidTokenName(r.Name) {
		bad.add("name", "%.80q is not a valid token name: %s", r.Name, nameRules)
	}
	checkChoice(&bad, "role", string(r.Role), string(ReadRole), string(DeployRole), string(AdminRole))
	if len(r.Projects) > 0 && r.Role != DeployRole {
		bad.add("projects", "only applies to the deploy role: read and admin cover all projects")
	} else if len(r.Projects) == 0 && r.Role == DeployRole {
		bad.add("projects",
			"is required for the deploy role: list the projects that the token may change (%s covers jobs without a project)",
			DefaultProject)
	}
	bad.atMost("projects", len(r.Projects), 64)
	for _, p := range r.Projects {
		if !ValidProjectName(p) {
			bad.add("projects", "%.80q is not a valid project name", p)
		}
	}
	if len(r.Allow) > 0 && r.Role != DeployRole {
		bad.add("allow", "only applies to the deploy role")
	}
	for _, what := range r.Allow {
		checkChoice(&bad, "allow", what, append(Allowances(), AllowNetworkVolumes, AllowProcess)...)
	}
	if len(r.Domains) > 0 && r.Role != DeployRole {
		bad.add("domains", "only applies to the deploy role")
	}
	bad.atMost("domains", len(r.Domains), 256)
	for _, name := range r.Domains {
		if !ValidDomainName(name) {
			bad.add("domains", "%.80q must be a lowercase domain name, such as shop.example.org or *.example.org", name)
		}
	}
	if r.Expires < 0 {
		bad.add("expires", "is in the past")
	}
	return bad.invalid("the token request is not valid")
}

// Has reports whether t is an admin token, or a deploy token for the project of j. Such a token can modify the job and read the values of
// its environment variables.
func (t Token) Has(j Job) bool {
	return t.Role == AdminRole || t.Role == DeployRole && slices.Contains(t.Projects, cmp.Or(j.Project(), DefaultProject))
}

type callerKey struct{}

// WithCaller returns a context that identifies t as the caller of a [Service].
func WithCaller(ctx context.Context, t Token) context.Context {
	return context.WithValue(ctx, callerKey{}, t)
}

// CallerOf returns the token of the caller of a [Service]. It returns an unnamed admin token for in-process calls, for clients that need no
// token, and for clients that use the token from orch token --api.
func CallerOf(ctx context.Context) Token {
	if t, ok := ctx.Value(callerKey{}).(Token); ok {
		return t
	}
	return Token{Role: AdminRole}
}

// Names reports whether t is an admin token, or a volume or secret name is prefixed with one of its projects, as in shop_data. Compose
// generates such names by default.
func (t Token) Names(name string) bool {
	return t.Role == AdminRole || slices.ContainsFunc(t.Projects, func(p string) bool { return strings.HasPrefix(name, p+"_") })
}

// NotNamed returns the Forbidden error for an unused volume or secret whose name matches none of the token's projects. The argument
// describes the volume or secret in the message.
func (t Token) NotNamed(what string) error {
	return Errorf(Forbidden, "%s does not belong to a project that token %s can access", what, t.Name).
		WithHint("choose a name that begins with %s_, or ask an admin", cmp.Or(strings.Join(t.Projects, "_ or "), "PROJECT"))
}

// Hidden is the placeholder for a value that the caller is not allowed to read.
const Hidden = "(hidden)"

// Show returns j redacted for t. Unless [Token.Has] is true for the job, the values of environment variables and volume options are
// replaced with [Hidden], because they may contain passwords. The maps and slices of j are not modified.
func (t Token) Show(j Job) Job {
	if t.Has(j) {
		return j
	}
	j.Env = hideValues(j.Env)
	j.PostStart = appendSpecs(nil, j.PostStart, Hook.hidden)
	j.PreStop = appendSpecs(nil, j.PreStop, Hook.hidden)
	j.Volumes = ShowVolumes(j.Volumes)
	return j
}

// ShowVolumes returns a copy of volumes in which the values of the options are [Hidden].
func ShowVolumes(volumes []Volume) []Volume {
	if volumes == nil {
		return nil
	}
	out := make([]Volume, len(volumes))
	for i, v := range volumes {
		v.Options = hideValues(v.Options)
		out[i] = v
	}
	return out
}

func hideValues(m map[string]string) map[string]string {
	out := maps.Clone(m)
	for key := range out {
		out[key] = Hidden
	}
	return out
}

// MayHave returns a Forbidden error unless t can modify j and access its contents.
func (t Token) MayHave(j Job) error {
	if t.Has(j) {
		return nil
	}
	if t.Role != DeployRole {
		return t.Refuse("changes to job " + j.Name)
	}
	where := "has no project"
	if p := j.Project(); p != "" {
		where = "belongs to project " + p
	}
	return Errorf(Forbidden, "job %s %s, but token %s is limited to %s", j.Name, where, t.Name, strings.Join(t.Projects, ", ")).
		WithHint("a job's project is its label %s, which is set by orch deploy or orch run --project", LabelProject)
}

// Refuse returns the Forbidden error for an operation that the token's role does not allow.
func (t Token) Refuse(what string) error {
	return Errorf(Forbidden, "token %s has the role %s, which does not allow %s", t.Name, t.Role, what).
		WithHint("ask a cluster admin to do this or to create a token with another role (orch api-token create NAME --role ROLE)")
}

// MayUse returns a Forbidden error if j requires more host access than t allows.
func (t Token) MayUse(j Job) error {
	needs := j.Access().Needs()
	if j.Driver == AllowProcess {
		needs = []string{AllowProcess}
	}
	if at := slices.Index(needs, NoNetworkVolumes); at >= 0 {
		needs[at] = AllowNetworkVolumes
	}

	needs = slices.DeleteFunc(needs, func(what string) bool { return slices.Contains(t.Allow, what) })
	if t.Role == AdminRole || len(needs) == 0 {
		return nil
	}

	list := strings.Join(needs, ",")
	risk := "root access to a node"
	if list == AllowNetworkVolumes {
		risk = "access to every share that a node can mount"
	}
	return Errorf(Forbidden, "job %s requires %s, which can give %s and is not allowed by token %s", j.Name, list, risk, t.Name).
		WithHint("an admin can run the job, or create a token with --allow %s", list)
}

// MayExec returns a Forbidden error if e is privileged and t does not allow privileged commands. It does not check access to the job.
func (t Token) MayExec(e Exec) error {
	if t.Role == AdminRole || !e.Privileged || slices.Contains(t.Allow, AllowPrivileged) {
		return nil
	}
	return Errorf(Forbidden, "token %s does not allow privileged commands", t.Name).WithHint("omit --privileged")
}

// Session gives a browser temporary access to the API. Its token is valid on every node.
type Session struct {
	Token     string    `json:"token"` // for the header Authorization: Bearer TOKEN
	ExpiresAt time.Time `json:"expires_at"`
}
