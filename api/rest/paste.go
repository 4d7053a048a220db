package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/yamltext"
)

// isPaste reports whether r has a job that was pasted into the dashboard's form. Such requests are not part of the API.
func isPaste(r *http.Request) bool {
	return r.URL.Path == "/" && r.Method == http.MethodPost && r.Header.Get(dashboard.HeaderPart) != ""
}

// convertPasted responds with a pasted job as JSON, which the dashboard then submits like any other client.
// For the editor of an existing job, it responds with a [dashboard.Review].
func (s *Server) convertPasted(w http.ResponseWriter, r *http.Request, who api.Token) error {
	if who.Role == api.ReadRole {
		return who.Refuse("running jobs")
	}
	text, err := readBody(w, r)
	if err != nil {
		return err
	}
	if len(text) > maxYAML {
		return api.Errorf(api.TooLarge, "a pasted job is limited to %s", api.Bytes(maxYAML)).WithHint("use orch apply -f FILE")
	}

	// orch inspect prints a job in a list.
	var list []json.RawMessage
	if json.Unmarshal(text, &list) == nil && len(list) == 1 {
		text = list[0]
	}

	file, err := jobfile.Parse(text)
	if err != nil {
		return api.Errorf(api.BadRequest, "cannot read the job: %s", err)
	}

	// The API sees only JSON, so errors that have a line in the YAML are reported here.
	job, isEdit := api.NewJob(), r.URL.Query().Has("edit")
	job.Name = r.URL.Query().Get("edit")
	err = DecodeJob(file.JSON, &job)

	var review dashboard.Review
	if isEdit && err == nil {
		review, err = s.page.Review(r, job, namesCopies(file.JSON))
	}

	err = file.Locate(err)
	if _, hasLine := errors.AsType[*yamltext.Error](err); hasLine {
		return api.Errorf(api.BadRequest, "cannot read the job: %s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}

	setWarnings(w, file.LiteralVariables())
	if !isEdit {
		return writeText(w, string(file.JSON))
	}
	if err != nil {
		return err
	}
	return writeBody(w, mediaJSON, http.StatusOK, review) // a second redaction would change the job that the script writes
}
