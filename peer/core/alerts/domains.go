package alerts

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// domainAlerts returns an alert for each domain whose certificate is missing, overdue for renewal, or issued by a staging authority, and
// for each domain whose access rules lock everyone out.
func domainAlerts(in Input) (out []api.Alert) {
	for _, d := range in.Domains {
		a := api.Alert{About: "domain " + d.Name, Project: d.Project, Command: reason.RunDomains}
		switch d.State {
		case api.DomainUncertified:
			a.Kind, a.Message = api.AlertCertificateMissing, reason.New(reason.DomainUncertified, d.Name, d.Reason).String()
		case api.DomainExpiring:
			a.Kind, a.Message = api.AlertCertificateLate, reason.New(reason.DomainExpiring, d.Name, d.Reason).String()
		case api.DomainStaging:
			a.Kind, a.Message = api.AlertCertificateStaging, reason.New(reason.DomainStaging, d.Name, d.Reason).String()
			if d.Source == api.SourceAuthority && domains.IsStaging(domains.Authority(in.World)) {
				a.Command = reason.RunLeaveStaging
			}
		case api.DomainLocked:
			a.Kind, a.Message = api.AlertDomainLocked, d.Reason
		default:
			continue
		}

		a.ID, a.Job = ID(a.Kind, d.Name), d.Routes[0].Job
		out = append(out, a)
	}
	return out
}

// unservedDomain returns the first of the job's domains whose port the assignment's task does not listen on, or nil. It checks only tasks
// that run the current version, are otherwise ready, and have their own network namespace.
func unservedDomain(j *record.Job, a *record.Assignment) *api.Domain {
	if len(j.Spec.Domains) == 0 || a.Hash != j.Hash || !a.Good() || j.Spec.NetworkOf() != "" {
		return nil
	}

	if d := a.MissingDomain(&j.Spec); d.Port != 0 {
		return &d
	}

	task := api.ServiceTask{Ready: true, Ports: record.ParsePorts(a.Listens)}
	for i, d := range j.Spec.Domains {
		if d.ReachesTasks() && domains.Target(d, task) == 0 {
			return &j.Spec.Domains[i]
		}
	}
	return nil
}
