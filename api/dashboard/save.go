package dashboard

import (
	"context"
	"html/template"
	"net/http"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// saved is the data of a report to download: one HTML file without a script, with all jobs, why some tasks do not run, and the events
// of the last hour.
type saved struct {
	Style    template.CSS
	Now      time.Time
	Version  api.Version
	Cluster  api.Cluster
	View     clusterView
	Troubled []jobView
	Events   []api.Event
}

func (p *Page) save(w http.ResponseWriter, r *http.Request) {
	reader := api.WithCaller(r.Context(), api.Token{Role: api.ReadRole}) // a file has no use for buttons
	ctx, cancel := context.WithTimeout(reader, 3*patience)
	defer cancel()
	s, err := p.collect(ctx)
	if err != nil {
		Refuse(w, r, http.StatusServiceUnavailable, err)
		return
	}
	html := []byte(execute("save.html", s))
	w.Header().Set("Content-Disposition", `attachment; filename="orch-`+s.Now.Format("2006-01-02-1504")+`.html"`)
	w.Header().Set("Content-Security-Policy", policy)
	send(w, r, http.StatusOK, html, zip(html))
}

func (p *Page) collect(ctx context.Context) (s saved, err error) {
	s = saved{Style: template.CSS(Style), Now: time.Now().UTC()} // it is ours
	s.Version, err = p.service.Version(ctx)
	if err != nil {
		return s, err
	}
	s.Cluster, err = p.service.Cluster(ctx)
	if err != nil {
		return s, err
	}
	alerts := p.listAlerts(ctx)
	v, err := p.cluster(ctx, request{alerts: alerts})
	if err != nil {
		return s, err
	}
	s.View = v.Data.(clusterView)
	s.View.Alerts = alerts
	for _, group := range s.View.Projects {
		for _, j := range group.Jobs {
			if class := j.Class(); class != "bad" && class != "wait" && class != "busy" {
				continue
			}
			story, err := fetch(ctx, p.service.Explain, j.Name)
			if api.CodeOf(err) == api.JobNotFound { // it was removed meanwhile
				continue
			}
			if err != nil {
				return s, err
			}
			s.Troubled = append(s.Troubled, newJobView(j, story))
		}
	}
	s.Events, err = p.recent(ctx, s.Now.Add(-time.Hour))
	sortByTime(s.Events)
	return s, err
}
