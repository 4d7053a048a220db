package api

import "context"

// An ImageChecker finds out whether the images of jobs can still be had. The [Service] of a node and that of package rest are
// ImageCheckers.
type ImageChecker interface {
	// MissingImages lists the images that jobs need, that no live node has, and that no registry gives, sorted by job. Jobs
	// that are stopped and batch jobs without a schedule do not count. It leaves out an image if a node does not say
	// whether it has it. It fails with NotSupported on a node that runs no containers.
	MissingImages(ctx context.Context) ([]MissingImage, error)
}

// MissingImage is an image that a job needs, that no live node has, and that no registry gives.
type MissingImage struct {
	Job   string `json:"job"`
	Image string `json:"image"` // with the digest, if the job has one
	Hint  string `json:"hint"`  // how to get it back
}
