// This file keeps the directory out of the module that "go install" downloads.
module github.com/service-conformance/conformance/reports
