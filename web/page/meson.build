# index.html names the other sources; join.py reports them in the dependency file.
web_page = custom_target('page', input: 'index.html', output: 'index.html', depfile: 'index.html.d',
  command: [find_program('join.py'), '@INPUT@', '@OUTPUT@', '@DEPFILE@'])
