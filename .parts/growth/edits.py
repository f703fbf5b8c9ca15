import re
f='client/operations.graphql'; s=open(f).read()
if 'fragment AssignmentsFields' not in s:
    h='  assignments(uid: $uid, incarnation: $incarnation) {\n'
    i=s.index(h)+len(h); j=s.index('\n  }\n}\n',i)
    s=s[:i]+'    ...AssignmentsFields\n  }\n}\n\nfragment AssignmentsFields on Assignments {\n'+re.sub(r'(?m)^  ','',s[i:j])+s[j+4:]
    open(f,'w').write(s)
