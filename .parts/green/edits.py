from ed import *
sub('client/operations.graphql', 'port path tls skipVerify', 'port path host tls skipVerify', 3)
sub('schema.graphqls', "no check but the image's, restarts ON_FAILURE, and a single replica without a host\n  stops before its replacement starts. A HEALTHCHECK",
    "no checks but those of the image and of its hosts' ports, restarts ON_FAILURE, and a\n  single replica without a host stops before its replacement starts.\n  A HEALTHCHECK")
