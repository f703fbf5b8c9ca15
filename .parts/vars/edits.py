from ed import *
sub('client/operations.graphql','actor createdAt apps { name release replicas } }','actor createdAt apps { name release replicas } commit { hash subject clean } }')
