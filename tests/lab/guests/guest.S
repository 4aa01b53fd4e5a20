# The boot sector of the lab's guest. It counts its boots, and writes a numbered record 18 times a second.
#
# A record is the boot counter and its own number N, as two 32-bit words. It goes to sector N + 1, and then to
# sector 1, from which the next boot continues. Afterwards the guest acknowledges it on the serial port, as
# "BOOT NUMBER" in hexadecimal. The ACPI power button switches the guest off.
    .code16
    .set RECORD, 0x8000
    .set READ, 0x42
    .set WRITE, 0x43
    cli
    xor %ax, %ax
    mov %ax, %ds
    mov %ax, %ss
    mov $0x7c00, %sp
    in $0xa1, %al               # mask the ACPI interrupt; its status is polled
    or $2, %al
    out %al, $0xa1
    sti
    mov $0x602, %dx             # PM1 enable: power button
    mov $0x100, %ax
    out %ax, %dx
    xor %ebx, %ebx
    mov $READ, %ah
    call disk
    incl RECORD
tick:
    hlt
    incl RECORD + 4
    mov RECORD + 4, %ebx
    mov $WRITE, %ah
    call disk
    xor %ebx, %ebx
    mov $WRITE, %ah
    call disk
    mov RECORD, %ebx
    call hex
    mov $' ', %al
    out %al, %dx
    mov RECORD + 4, %ebx
    call hex
    mov $'\n', %al
    out %al, %dx
    mov $0x600, %dx             # PM1 status
    in %dx, %ax
    test $0x100, %ax
    jz tick
    mov $0x604, %dx             # PM1 control: soft off
    mov $0x2000, %ax
    out %ax, %dx
halt:
    hlt
    jmp halt

disk:                           # transfer the record from or to sector %ebx + 1; halt after an error
    inc %ebx
    mov %ebx, sector
    xor %al, %al
    mov $packet, %si
    mov $0x80, %dx
    int $0x13
    jc halt
    ret

hex:                            # print %ebx
    mov $0x3f8, %dx
    mov $8, %cx
1:  rol $4, %ebx
    mov %bl, %al
    and $15, %al
    add $'0', %al
    cmp $'9', %al
    jbe 2f
    add $39, %al
2:  out %al, %dx
    loop 1b
    ret

packet:                         # the BIOS's disk address packet
    .word 16, 1, RECORD, 0
sector:
    .quad 0
    .org 510
    .word 0xaa55
