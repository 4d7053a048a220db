package api

// DeployRefused is the outcome of a deploy that was refused before it changed any job. Its release is discarded.
const DeployRefused DeployOutcome = "refused"
