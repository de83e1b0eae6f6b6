package testobjects

// QuotaName is the name of the ResourceQuota that checks create. A rejection by any other quota is caused by the environment.
const QuotaName = "conformance"
