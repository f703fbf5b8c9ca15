from ed import *
sub('client/operations.graphql','scope { nodes clusters services }','scope { nodes clusters services project grants }')
