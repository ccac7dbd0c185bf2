/* Lays the image out so that one mmap of the file loads it. */
ENTRY(image_entry)

/* Go asks for the kernel's version of the symbol. */
VERSION { LINUX_2.6 { global: __vdso_clock_gettime; trial_adopt_go; local: *; }; }

PHDRS {
  all PT_LOAD FILEHDR PHDRS FLAGS(7);
  dynamic PT_DYNAMIC;
  stack PT_GNU_STACK FLAGS(6);
}

SECTIONS {
  . = SIZEOF_HEADERS;
  .dynsym : { image_start = . - SIZEOF_HEADERS; *(.dynsym) } :all
  .rodata : { *(.rodata*) }
  .rela.dyn : { *(.rela*) }

  /* The first page becomes read-only, and a write next to code is slow. So code and data have pages of their own. */
  .text ALIGN(4096) : { *(.text*) }
  .dynamic ALIGN(4096) : { *(.dynamic) } :all :dynamic
  .data : { *(.got*) *(.data*) *(.bss*) *(COMMON) BYTE(0) image_end = .; } :all

  /DISCARD/ : { *(.note*) *(.eh_frame*) }
}

ASSERT(image_start == 0, "the image must start with its headers")
ASSERT(SIZEOF(.rela.dyn) == 0, "nothing relocates the image in a static program")
