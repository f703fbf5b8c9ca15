from ed import *
sub('client/operations.graphql', 'port path tls skipVerify', 'port path host tls skipVerify', 3)
