// Package metrics makes the series that Prometheus gets through any node, besides those of /metrics. There are two kinds, so that
// nothing is counted twice: a [Node] has what only that node knows, and a [Cluster] what all nodes know alike.
//
// The name of a job is in the label job_name, since Prometheus sets the label job itself.
package metrics

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
)

// A Family is all series of one name.
type Family struct {
	Name   string
	Type   prometheus.ValueType
	Labels []string
	Help   string

	desc *prometheus.Desc
}

// family returns a Family with the labels, which are separated by spaces, and adds it to a list. It is a counter if its name says so.
func family(list *[]Family, name, labels, help string) Family {
	f := Family{Name: name, Type: prometheus.GaugeValue, Labels: strings.Fields(labels), Help: help}
	if strings.HasSuffix(name, "_total") {
		f.Type = prometheus.CounterValue
	}
	f.desc = prometheus.NewDesc(name, help, f.Labels, nil)
	*list = append(*list, f)
	return f
}

// histogram is like family for a histogram, whose Type is untyped.
func histogram(list *[]Family, name, labels, help string) Family {
	family(list, name, labels, help)
	f := &(*list)[len(*list)-1]
	f.Type = prometheus.UntypedValue
	return *f
}

// A Set is the series of one scrape. It is a prometheus.Collector.
type Set struct {
	series []prometheus.Metric
	seen   map[string]bool
}

// add adds a series, unless the set has it. Prometheus would refuse all series because of one that comes twice, or is not UTF-8.
func (s *Set) add(f Family, value float64, labels ...string) {
	key := f.Name + "\x00" + strings.Join(labels, "\x00")
	m, err := prometheus.NewConstMetric(f.desc, f.Type, value, labels...)
	if err != nil || s.seen[key] {
		return
	}
	if s.seen == nil {
		s.seen = map[string]bool{}
	}
	s.series, s.seen[key] = append(s.series, m), true
}

// Describe implements prometheus.Collector.
func (s *Set) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s *Set) Collect(out chan<- prometheus.Metric) {
	for _, m := range s.series {
		out <- m
	}
}

// Text returns the series of s and of more, sorted, in the text format of Prometheus.
func (s *Set) Text(more ...prometheus.Gatherer) ([]byte, error) {
	own := prometheus.NewRegistry()
	if err := own.Register(s); err != nil {
		return nil, fmt.Errorf("cannot gather metrics: %w", err)
	}
	families, err := append(prometheus.Gatherers{own}, more...).Gather()
	if err != nil {
		return nil, fmt.Errorf("cannot gather metrics: %w", err)
	}
	var b bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&b, f); err != nil {
			return nil, fmt.Errorf("cannot write metrics: %w", err)
		}
	}
	return b.Bytes(), nil
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
