from ed import *
sub('client/operations.graphql','{ node reason need have }','{ node reason reasonCode reasonSubject need have }')
sub('client/operations.graphql','{ instance name app action node reason }','{ instance name app action node reason reasonCode }')
before('client/genqlient.yaml','  Refusal:\n','  ReasonCode:\n    type: github.com/muster-cloud/muster/model.ReasonCode\n')
