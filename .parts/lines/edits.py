from ed import *
after('client/operations.graphql','forwardAuth authHeaders withheld waived',' sticky noCompression requestGrace')
t='Orders a certificate now, with a new key. LIMIT: too many orders have failed, or the authority has asked to wait.'
sub('schema.graphqls','"'+t+'"','"""\n  '+t+'\n  A certificate of your own serves each of its hosts until that has an ordered one.\n  """')
for t in 'Host','HostConnection':
    p='github.com/muster-cloud/muster/client/operations.'
    after('client/genqlient.yaml','model.'+t+'\n',f'    marshaler: {p}Marshal{t}\n    unmarshaler: {p}Unmarshal{t}\n')
