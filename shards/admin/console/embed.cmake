# Writes OUTPUT, the definition of gf_page_files (page.h), from the list FILES.
set(type.html "text/html; charset=utf-8")
set(type.css "text/css; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.svg "image/svg+xml")

foreach(file IN LISTS FILES)
  cmake_path(GET file FILENAME name)
  cmake_path(GET file EXTENSION extension)
  string(REPLACE "/console/index.html" "/" path "/console/${name}")
  file(SIZE ${file} size)
  file(READ ${file} digits HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" content "${digits}")
  string(APPEND rows "    {.path = \"${path}\", .type = \"${type${extension}}\",\n"
                     "     .content = {.size = ${size}, .data = \"${content}\"}},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"shards/admin/console/page.h\"\n\n"
                     "const struct gf_page_file gf_page_files[] = {\n${rows}    {0},\n};\n")
